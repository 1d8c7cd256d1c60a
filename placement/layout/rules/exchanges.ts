// A draft that also knows the rules that every exchange of copies must keep, whatever the exchange is for.
// Example: b1 hands b3 one shard. Handing over another shard of the same stream instead keeps every count and
// zone.
import { LED, type LayoutInput } from '../input/input.ts';
import { NONE, type Places } from '../input/sets.ts';
import { Draft } from './draft.ts';
import type { Targets } from './targets.ts';

export class Exchanges extends Draft {
  /** The shards whose copies may be exchanged. */
  readonly freeShards: number[] = [];
  readonly #isFree: Uint8Array;
  /** For each broker, how many more new copies fit without waiting for any of its own copies to leave. */
  readonly #room: Int32Array;
  /** For each broker, the most copies that the broker may have in the end. */
  readonly #most: Int32Array;

  constructor(cluster: LayoutInput, targets: Targets, places: Places) {
    super(cluster, targets, places);
    const { copies } = this;
    this.#isFree = new Uint8Array(cluster.shards.count);
    const room = cluster.free.slice();
    for (let s = 0; s < cluster.shards.count; s++) {
      if (this.#isExchangeable(s)) {
        this.#isFree[s] = 1;
        this.freeShards.push(s);
      }
      const isNew = cluster.shards.rows[s] === undefined;
      for (let position = copies.first[s]!; position < copies.end[s]!; position++)
        if (isNew || !cluster.copies.has(s, copies.broker[position]!)) room[copies.broker[position]!]!--;
    }
    this.#room = room.map((left) => Math.max(0, left));
    const all = copies.tally(cluster.brokers.counts());
    this.#most = all.map((count, b) => this.copiesOn(b) + Math.max(0, cluster.brokers.cap[b]! - count));
  }

  override move(position: number, to: number): void {
    const s = this.shardOf[position]!;
    const from = this.copies.broker[position]!;
    super.move(position, to);
    if (!this.cluster.copies.has(s, from)) this.#room[from]!++;
    if (!this.cluster.copies.has(s, to)) this.#room[to]!--;
  }

  /**
   * Whether the rules of the shard and of both brokers allow the copy to move to `to`. Counts and zones are
   * checked after the move.
   */
  mayMove(position: number, to: number): boolean {
    const { cluster } = this;
    const s = this.shardOf[position]!;
    const from = this.copies.broker[position]!;
    const { takes } = cluster.pool(s);
    if (this.#isFree[s] === 0 || takes[from] === 0 || takes[to] === 0 || this.copies.has(s, to)) return false;
    if (cluster.pins[s]?.copies === true && cluster.copies.has(s, from)) return false;
    return cluster.copies.has(s, to) || this.#takesMore(s, to);
  }

  /** Whether a broker with a copy of the shard may lead it in place of the planned leader. */
  mayLead(s: number, b: number, planned: number): boolean {
    const { cluster } = this;
    const pool = cluster.pool(s);
    if (b === NONE || !this.copies.has(s, b)) return false;
    if (b === planned) return true;
    if (cluster.keepsLeaders || cluster.pins[s]?.leader === true || pool.rank[b] !== pool.rank[planned])
      return false;
    return b === cluster.leader[s] || (pool.mayHandOver(cluster.leader[s]!, b) && this.#takesMore(s, b));
  }

  /**
   * Whether the copies are at least as balanced, and span at least as many zones, as when the draft was made.
   */
  keepsCopyParts(): boolean {
    const { zoneViolations, copiesPerResource, zonesLost, untradedZonesLost, crowding, copyTotals } =
      this.change;
    return (
      Math.max(zoneViolations, copiesPerResource, zonesLost, untradedZonesLost, crowding, copyTotals) <= 0
    );
  }

  /** Whether the broker stays within its cap, both in the end and while the moves are under way. */
  fits(b: number): boolean {
    return this.#room[b]! >= 0 && this.copiesOn(b) <= this.#most[b]!;
  }

  #takesMore(s: number, b: number): boolean {
    const { failures, brokers, catchingUp } = this.cluster;
    return brokers.late[b] === 0 && catchingUp[b] === 0 && failures.times(s, b) === 0 && !failures.shuns(b);
  }

  /**
   * Whether the shard's copies may be exchanged: the shard has data and a leader, has no move in flight and
   * no home, and its live copies are in sync.
   */
  #isExchangeable(s: number): boolean {
    const { cluster, copies } = this;
    const { state, shards, moves, preferredLeaders, behind, copies: today } = cluster;
    const { live } = cluster.pool(s);
    if (state[s] !== LED || !shards.resource(s).durable || moves.has(s) || preferredLeaders.has(s))
      return false;
    for (let position = today.first[s]!; position < today.end[s]!; position++)
      if (behind[position] === 1 && live[today.broker[position]!] === 1) return false;
    for (let position = copies.first[s]!; position < copies.end[s]!; position++)
      if (live[copies.broker[position]!] === 0) return false;
    return true;
  }
}
