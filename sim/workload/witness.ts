import type { VirtualCluster } from '../cluster.ts';
import type { SimOperation } from '../scenario.ts';
import { SimClient } from './client.ts';
import type { CallHistory } from './history.ts';

/** A register that the clients of a plan do not use. */
export const PROBE = 'probe';

/**
 * A client that writes through a new leader and immediately reads at the old one, which does not know the new
 * leader yet.
 */
export class Witness {
  readonly #cluster: VirtualCluster;
  readonly #history: CallHistory;
  readonly #writer: SimClient;
  #busy = true;
  #values = 0;

  constructor(cluster: VirtualCluster, history: CallHistory) {
    this.#cluster = cluster;
    this.#history = history;
    this.#writer = this.#client('witness', cluster.plan.members);
  }

  /** Opens the session in advance, so that a write is one request. */
  async prepare(): Promise<void> {
    const { members } = this.#cluster.plan;
    await this.#writer.run([this.#operation('write', members[0] as string)]);
    this.#busy = false;
  }

  async compare(old: string, next: string): Promise<void> {
    if (this.#busy) return;
    this.#busy = true;
    await this.#writer.run([this.#operation('write', next)]);
    await this.#client('witness reader', [old]).run([this.#operation('read', old)]);
    this.#busy = false;
  }

  #client(name: string, members: readonly string[]): SimClient {
    const patienceMs = this.#cluster.plan.settings.electionTimeoutMs;
    return new SimClient(name, this.#cluster, this.#history, { members, keys: [PROBE], patienceMs });
  }

  #operation(type: 'read' | 'write', first: string): SimOperation {
    return { client: 'witness', type, key: PROBE, value: `witness-${++this.#values}`, thinkMs: 0, first };
  }
}
