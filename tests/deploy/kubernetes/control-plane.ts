// A real Kubernetes control plane on loopback: etcd, the API server, the controllers and the scheduler.
import { spawn, type ChildProcess } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { openSync, readFileSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { vi } from 'vitest';
import { tool, type Tool } from '../tools.ts';

/** An object of the Kubernetes API. */
// oxlint-disable-next-line typescript/no-explicit-any
export type Resource = any;

const CONTROLLERS = [
  'cronjob',
  'disruption',
  'endpointslice',
  'garbagecollector',
  'job',
  'persistentvolume-binder',
  'pvc-protection',
  'serviceaccount',
  'statefulset',
];

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}

export class ControlPlane {
  readonly kubeconfig: string;
  readonly #directory: string;
  readonly #token = randomUUID();
  readonly #processes: ChildProcess[] = [];
  #agent: Agent | undefined;
  #server = '';

  constructor(directory: string) {
    this.#directory = directory;
    this.kubeconfig = join(directory, 'kubeconfig');
  }

  async start(): Promise<void> {
    const etcd = `http://127.0.0.1:${await freePort()}`;
    this.#spawn('etcd', {
      'data-dir': join(this.#directory, 'etcd'),
      'listen-client-urls': etcd,
      'advertise-client-urls': etcd,
      'listen-peer-urls': 'http://127.0.0.1:0',
    });
    const port = await freePort();
    this.#server = `https://127.0.0.1:${port}`;
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const key = this.#write('accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }));
    this.#spawn('kube-apiserver', {
      'etcd-servers': etcd,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'secure-port': String(port),
      'endpoint-reconciler-type': 'none',
      'cert-dir': this.#directory,
      'token-auth-file': this.#write('tokens.csv', `${this.#token},admin,admin,system:masters\n`),
      'authorization-mode': 'RBAC',
      'service-account-issuer': this.#server,
      'service-account-key-file': key,
      'service-account-signing-key-file': key,
      'service-cluster-ip-range': '10.96.0.0/24',
      // No controller would take the taint of a new node away.
      'disable-admission-plugins': 'TaintNodesByCondition',
      // On by default from 1.35.
      'feature-gates': 'PodTopologyLabelsAdmission=true',
    });
    const ca = join(this.#directory, 'apiserver.crt');
    const isReady = async (): Promise<void> => {
      this.#agent = new Agent({ ca: readFileSync(ca), keepAlive: true });
      await this.call('GET', '/readyz');
    };
    await vi.waitFor(isReady, { timeout: 180_000, interval: 500 });
    const config = {
      clusters: [{ name: 'test', cluster: { server: this.#server, 'certificate-authority': ca } }],
      users: [{ name: 'test', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    };
    this.#write('kubeconfig', JSON.stringify({ apiVersion: 'v1', kind: 'Config', ...config }));
    const shared = { kubeconfig: this.kubeconfig, 'secure-port': '0', 'leader-elect': 'false' };
    // Both may miss a volume that appears together with its claim, and would wait long to look again.
    this.#spawn('kube-controller-manager', {
      ...shared,
      controllers: CONTROLLERS.join(),
      'pvclaimbinder-sync-period': '2s',
    });
    this.#spawn('kube-scheduler', { ...shared, 'pod-max-in-unschedulable-pods-duration': '5s' });
  }

  async stop(): Promise<void> {
    this.#agent?.destroy();
    const running = this.#processes.filter((child) => child.kill('SIGKILL'));
    await Promise.all(running.map((child) => once(child, 'exit')));
  }

  /** Calls the API. Rejects with the `status` of an answer that is not a success. */
  async call(method: string, path: string, body?: object): Promise<Resource> {
    const content = body === undefined ? '' : JSON.stringify(body);
    const headers = {
      'content-length': Buffer.byteLength(content),
      authorization: `Bearer ${this.#token}`,
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    };
    const sent = request(this.#server + path, { method, headers, agent: this.#agent });
    const [response] = await once(sent.end(content), 'response');
    const answer = await text(response);
    const status = response.statusCode;
    if (status >= 300) throw Object.assign(new Error(`${method} ${path}: ${answer}`), { status });
    return answer.startsWith('{') ? JSON.parse(answer) : answer;
  }

  async list(path: string): Promise<Resource[]> {
    return (await this.call('GET', path)).items;
  }

  #write(name: string, content: string): string {
    const path = join(this.#directory, name);
    writeFileSync(path, content, { mode: 0o600 });
    return path;
  }

  #spawn(name: Tool, flags: Record<string, string>): void {
    const log = openSync(join(this.#directory, `${name}.log`), 'w');
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    this.#processes.push(spawn(tool(name), args, { stdio: ['ignore', log, log] }));
  }
}
