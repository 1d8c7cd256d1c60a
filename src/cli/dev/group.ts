import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { EvenkeelError } from '../../errors.ts';
import { tlsPathsIn } from '../../platform/tls/files.ts';
import type { Demo } from '../../wire/index.ts';
import type { SecurityDirectory } from '../commands/security/directory.ts';
import { Child } from './children.ts';
import type { DevBroker } from './topology.ts';
import type { NodePorts } from './ports.ts';

export const DEV_CLUSTER_ID = 'dev';

export interface GroupOptions {
  readonly ports: readonly NodePorts[];
  readonly dataDirectory: string;
  /** Limit for each copy that is not in sync, in records a second. Without it `broker run` uses its default. */
  readonly copyRate: number | undefined;
  /** The window over which loads are smoothed, ms, or `null` for the default of `serve`. */
  readonly loadWindowMs: number | null;
  /** The directory with certificates and the admin token, or `null` for plain text without credentials. */
  readonly secrets: SecurityDirectory | null;
}

/** The processes of `dev`. `stop` ends all of them. */
export class Group {
  readonly #options: GroupOptions;
  readonly nodes: Child[] = [];
  readonly brokers: Child[] = [];
  /** Handles the console's buttons. */
  demo: Demo = () => Promise.reject(new EvenkeelError('unavailable', 'the cluster is still starting'));
  #stopped = false;

  constructor(options: GroupOptions) {
    this.#options = options;
  }

  get endpoints(): string[] {
    return this.#options.ports.map(({ client }) => `127.0.0.1:${client}`);
  }

  get consoleUrl(): string {
    return `${this.#options.secrets === null ? 'http' : 'https'}://${this.endpoints[0]}/`;
  }

  get logDirectory(): string {
    return join(this.#options.dataDirectory, 'logs');
  }

  /** Starts the nodes. Those that have run before start again with their data. */
  async startNodes(): Promise<void> {
    const { ports, dataDirectory, loadWindowMs, secrets } = this.#options;
    await mkdir(this.logDirectory, { recursive: true });
    const members = ports.map(({ peer }, i) => `n${i + 1}=127.0.0.1:${peer}`).join(',');
    for (const [i, { client, peer }] of ports.entries()) {
      const id = `n${i + 1}`;
      const args = flags({
        'node-id': id,
        'cluster-id': DEV_CLUSTER_ID,
        members,
        listen: `127.0.0.1:${client}`,
        'peer-listen': `127.0.0.1:${peer}`,
        'data-dir': join(dataDirectory, id),
        'initial-cluster-state': 'new',
        loadWindowMs,
      });
      this.nodes[i] = this.#start(id, ['serve', ...args, ...(secrets?.flagsOf(id) ?? [])], id);
    }
  }

  /** Starts the brokers. Those that have run before start again with their data. */
  startBrokers(brokers: readonly DevBroker[]): void {
    const { dataDirectory, copyRate, secrets } = this.#options;
    for (const { id, ...settings } of brokers) {
      const args = flags({
        id,
        'cluster-id': DEV_CLUSTER_ID,
        endpoints: this.endpoints.join(','),
        'data-dir': join(dataDirectory, `broker-${id}`),
        ...settings,
        'copy-rate': copyRate ?? null,
        ...(secrets !== null && tlsPathsIn(secrets.directoryOf(`broker/${id}`))),
      });
      const earlier = this.brokers.findIndex(({ name }) => name === id);
      this.brokers[earlier < 0 ? this.brokers.length : earlier] = this.#start(
        id,
        ['broker', 'run', ...args],
        `broker-${id}`,
      );
    }
  }

  #start(name: string, args: readonly string[], log: string): Child {
    if (this.#stopped) throw new EvenkeelError('unavailable', `dev was interrupted before ${name} started`);
    return new Child(name, args, join(this.logDirectory, `${log}.log`), (request) => this.demo(request));
  }

  /** Resolves with an error for each process that had to be killed. */
  async stop(): Promise<EvenkeelError[]> {
    this.#stopped = true;
    // The brokers stop first, so that their last reports still find a quorum.
    const brokers = await Promise.all(this.brokers.map((broker) => broker.stop()));
    const nodes = await Promise.all(this.nodes.map((node) => node.stop()));
    return [...brokers, ...nodes].filter((error) => error !== null);
  }
}

/** Returns `--name value` for each value that is not `null`; `maxShards` becomes `--max-shards`. */
function flags(values: Readonly<Record<string, string | number | null>>): string[] {
  return Object.entries(values).flatMap(([name, value]) => {
    const option = name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    return value === null ? [] : [`--${option}`, String(value)];
  });
}
