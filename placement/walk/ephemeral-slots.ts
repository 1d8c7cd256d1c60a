import { paceOf, SHUTDOWN_HANDOVERS, splitShard, type SlotUse } from '../model/index.ts';
import type { Cluster } from './cluster.ts';

/**
 * The most moves of ephemeral shards that one pass starts. A shard has no owner from its fence until its new
 * owner has confirmed, so it must not queue behind thousands of other shards. The next pass follows as soon
 * as these moves are written.
 */
export const STARTS_PER_PASS = 50;

/**
 * Counts the moves of resources that have a pace of their own. Each resource has its own slots at each
 * broker, so a slow worker delays only the shards that go to that worker or leave it.
 */
export class EphemeralSlots {
  readonly #cluster: Cluster;
  /** The moves in flight, by resource and then by broker. */
  readonly #inUse = new Map<string, Map<string, number>>();
  readonly #limits = new Map<string, number>();
  #inFlight = 0;
  #started = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Whether this pass has started as many moves as it may. */
  get isSpent(): boolean {
    return this.#started >= STARTS_PER_PASS;
  }

  noteStart(): void {
    this.#started++;
  }

  /** Counts a move that has started (`by` is 1) or has ended (`by` is -1). */
  count(shard: string, { from, to }: SlotUse, by: 1 | -1, takesSlot = true): void {
    this.#inFlight += by;
    if (!takesSlot) return;
    const { resource } = splitShard(shard);
    const inUse = this.#inUse.get(resource) ?? new Map<string, number>();
    this.#inUse.set(resource, inUse);
    for (const id of from === null ? [to] : [from, to]) inUse.set(id, (inUse.get(id) ?? 0) + by);
  }

  /** Whether another move of the resource may start. A stopping broker has little time, so its limit is high. */
  allows(resource: string, { from, to, reason }: SlotUse): boolean {
    const inUse = this.#inUse.get(resource);
    const busiest = Math.max(inUse?.get(to) ?? 0, inUse?.get(from ?? to) ?? 0);
    const limit = Math.max(this.#limitOf(resource), reason === 'shutdown' ? SHUTDOWN_HANDOVERS : 0);
    return !this.isSpent && busiest < limit;
  }

  #limitOf(key: string): number {
    const { resources, facts } = this.#cluster;
    const limit = this.#limits.get(key) ?? paceOf(resources.get(key)!, facts.policy).movesPerBroker;
    this.#limits.set(key, limit);
    return limit;
  }
}
