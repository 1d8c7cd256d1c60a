import { setTimeout as sleep } from 'node:timers/promises';
import type * as Client from '../../src/client/index.ts';
import { unawaited } from '../../src/platform/unawaited.ts';

const BROKERS = 30;
const STREAM_SIZES = [1, 3, 6, 12, 12, 24, 50, 100];
const SHARDS_PER_CONFIRMATION = 1_000;

export type Named = Pick<Client.Registration, 'id' | 'zone' | 'labels' | 'weight'>;

export interface Placed {
  readonly shard: string;
  readonly leader: string;
  readonly replicas: string[];
}

/** Returns a cluster file with streams of mixed sizes. Their shards lie on the brokers in turn, each in all three zones. */
export function stripedCluster(shards: number): {
  version: 1;
  brokers: { readonly id: string; readonly zone: string }[];
  resources: object[];
  assignments: Placed[];
} {
  const brokers = Array.from({ length: BROKERS }, (_, n) => ({ id: `b${n}`, zone: `z${n % 3}` }));
  const resources: object[] = [];
  const assignments: Placed[] = [];
  while (assignments.length < shards) {
    const [name, size = 1] = [`s${resources.length}`, STREAM_SIZES[resources.length % STREAM_SIZES.length]];
    // Without a minimum, the cluster would set one for stream after stream while a benchmark measures something else.
    resources.push({ name, shards: size, replicationFactor: 3, minInSync: 2 });
    for (let n = 0; n < size; n++) {
      const first = assignments.length;
      // The distances between the copies vary, so that a broker shares shards with all brokers of the other zones.
      const step = 3 * Math.floor(first / BROKERS) + 1;
      const replicas = [0, 1, 2].map((copy) => `b${(first + copy * step) % BROKERS}`);
      assignments.push({ shard: `stream:${name}/${n}`, leader: `b${first % BROKERS}`, replicas });
    }
  }
  return { version: 1, brokers, resources, assignments };
}

type Connection = Pick<Client.BrokerClientOptions, 'endpoints' | 'clusterId'>;
type Behaviour = Pick<Client.BrokerClientOptions, 'otherBrokers' | 'copyStates'>;

/** Brokers in this process that keep no records, and confirm their shards at once. */
export class EmptyBrokers {
  readonly #library: typeof Client;
  readonly #connection: Connection;
  readonly #running = new Map<string, EmptyBroker>();

  constructor(library: typeof Client, connection: Connection) {
    this.#library = library;
    this.#connection = connection;
  }

  /** How many shards the running brokers serve. */
  get served(): number {
    return [...this.#running.values()].reduce((sum, { serves }) => sum + serves.size, 0);
  }

  countLedByOthers(rows: readonly Placed[]): number {
    return rows.filter(({ shard, leader }) => this.#running.get(leader)?.serves.has(shard) !== true).length;
  }

  clientOf(id: string): Client.BrokerClient {
    const broker = this.#running.get(id);
    if (broker === undefined) throw new Error(`${id} does not run`);
    return broker.client;
  }

  start(brokers: readonly Named[], behaviour: Behaviour = {}): void {
    const options = { ...this.#connection, ...behaviour };
    for (const named of brokers) this.#running.set(named.id, new EmptyBroker(this.#library, options, named));
  }

  /** Closes their connections without a goodbye, as the end of a process does. */
  stop(brokers: readonly Named[]): void {
    for (const { id } of brokers) {
      this.#running.get(id)?.stop();
      this.#running.delete(id);
    }
  }
}

class EmptyBroker {
  readonly serves = new Set<string>();
  readonly #id: string;
  readonly client: Client.BrokerClient;
  /** The generation of each shard that waits for its confirmation. */
  readonly #opening = new Map<string, number>();
  #isConfirming = false;
  #isStopped = false;

  constructor({ BrokerClient }: typeof Client, options: Connection & Behaviour, named: Named) {
    this.#id = named.id;
    this.client = new BrokerClient({
      ...options,
      registration: { ...named, storeId: `store-${named.id}`, addresses: { client: '127.0.0.1:1' } },
      handlers: {
        onView: (update) =>
          this.#see(
            update.kind === 'all' ? [...this.serves, ...this.client.view.assignments.keys()] : update.shards,
          ),
      },
    });
    this.client.start();
  }

  stop(): void {
    this.#isStopped = true;
    this.client.stop();
  }

  #see(shards: Iterable<string>): void {
    for (const shard of shards) {
      const row = this.client.view.assignments.get(shard);
      const led = row?.leader === this.#id ? row : undefined;
      if (led?.state === 'active') this.serves.add(shard);
      else this.serves.delete(shard);
      if (led?.state === 'assigning') this.#opening.set(shard, led.generation);
      else this.#opening.delete(shard);
    }
    if (!this.#isConfirming && this.#opening.size > 0) unawaited(this.#confirm());
  }

  async #confirm(): Promise<void> {
    this.#isConfirming = true;
    await sleep(0);
    while (this.#opening.size > 0 && !this.#isStopped) {
      const rows = [...this.#opening]
        .slice(0, SHARDS_PER_CONFIRMATION)
        .map(([shard, generation]) => ({ shard, generation }));
      try {
        await this.client.confirm(rows);
        for (const { shard, generation } of rows)
          if (this.#opening.get(shard) === generation) this.#opening.delete(shard);
      } catch {
        await sleep(100);
      }
    }
    this.#isConfirming = false;
  }
}
