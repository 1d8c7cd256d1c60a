// Someone who follows docs/guides/kubernetes.md, in a namespace that enforces the restricted pod policy.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { delimiter, join } from 'node:path';
import { pipeline } from 'node:stream';
import { promisify } from 'node:util';
import { blocksOf } from '../../docs/blocks.ts';
import { ROOT, tool } from '../tools.ts';
import type { ControlPlane, Resource } from './control-plane.ts';
import type { Kubelet } from './kubelet.ts';

const COMMAND_MS = 240_000;
/** The chart as a release publishes it, relative to an operator's directory. */
export const PACKED_CHART = '../release/chart.tgz';
const SECTIONS = readFileSync(join(ROOT, 'docs/guides/kubernetes.md'), 'utf8').split(/^##+ /m);

export class Operator {
  readonly namespace: string;
  /** Where the commands run. */
  readonly directory: string;
  readonly #api: ControlPlane;
  readonly #kubelet: Kubelet;
  /** Stands for `kubectl port-forward`, which needs a real kubelet. */
  readonly #forward = createServer((client) => {
    const host = this.#kubelet.addressOf(`evenkeel-0.evenkeel-peers.${this.namespace}.svc`);
    if (host === undefined) client.destroy();
    else pipeline(client, connect(7401, host), client, () => {});
  }).unref();

  constructor(api: ControlPlane, kubelet: Kubelet, directory: string, namespace: string) {
    this.#api = api;
    this.#kubelet = kubelet;
    this.namespace = namespace;
    this.directory = join(directory, namespace);
  }

  get endpoint(): string {
    return `localhost:${(this.#forward.address() as AddressInfo).port}`;
  }

  async start(): Promise<this> {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await this.#api.call('POST', '/api/v1/namespaces', { metadata: { name: this.namespace, labels } });
    mkdirSync(this.directory);
    symlinkSync(join(ROOT, 'deploy'), join(this.directory, 'deploy'));
    const config = JSON.parse(readFileSync(this.#api.kubeconfig, 'utf8'));
    config.contexts[0].context.namespace = this.namespace;
    writeFileSync(join(this.directory, 'kubeconfig'), JSON.stringify(config), { mode: 0o600 });
    await once(this.#forward.listen(0, '127.0.0.1'), 'listening');
    return this;
  }

  /** Runs the last block under a heading of the guide, with the packed chart. */
  follow(heading: string): Promise<string> {
    const block = blocksOf(SECTIONS.find((text) => text.startsWith(`${heading}\n`)) ?? '').at(-1);
    if (block === undefined) throw new Error(`the guide has no commands under "${heading}"`);
    // The guide says to put a published chart in place of the folder, and to leave the settings of `image` out.
    const packed = block.text
      .replaceAll('deploy/helm/evenkeel', PACKED_CHART)
      .replaceAll(/ --set image\.\S+/g, '');
    return this.run(packed);
  }

  /** Returns the stdout of a script. If it fails, the error has all that it printed. */
  async run(script: string): Promise<string> {
    for (const name of ['helm', 'kubectl'] as const) tool(name);
    const env = {
      PATH: [this.#kubelet.bin, process.env['PATH']].join(delimiter),
      HOME: this.directory,
      KUBECONFIG: join(this.directory, 'kubeconfig'),
      NAMESPACE: this.namespace,
      REGISTRY: 'registry.example.org',
      EVENKEEL_ENDPOINTS: this.endpoint,
      EVENKEEL_CA: join(this.directory, 'ca.crt'),
      EVENKEEL_TOKEN_FILE: join(this.directory, 'admin.token'),
    };
    const options = { env, cwd: this.directory, timeout: COMMAND_MS };
    return (await promisify(execFile)('bash', ['-eo', 'pipefail', '-c', script], options)).stdout;
  }

  async json(command: string): Promise<Resource> {
    return JSON.parse(await this.run(`${command} -o json`));
  }
}
