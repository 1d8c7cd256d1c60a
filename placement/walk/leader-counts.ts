import { entryOf, splitShard, type Assignment } from '../model/index.ts';

/** How many shards each broker leads, of each resource and in all. A failover in slices keeps its balance by them. */
export class LeaderCounts {
  readonly #totals = new Map<string, number>();
  readonly #byResource = new Map<string, Map<string, number>>();

  add({ shard, leader }: Pick<Assignment, 'shard' | 'leader'>): void {
    const counts = entryOf(this.#byResource, splitShard(shard).resource, () => new Map<string, number>());
    counts.set(leader, (counts.get(leader) ?? 0) + 1);
    this.#totals.set(leader, this.total(leader) + 1);
  }

  total(broker: string): number {
    return this.#totals.get(broker) ?? 0;
  }

  /** Returns how many shards of this shard's resource the broker leads. */
  beside(shard: string, broker: string): number {
    return this.#byResource.get(splitShard(shard).resource)?.get(broker) ?? 0;
  }
}
