// A layout that is changed one copy or leader at a time, and always knows what the changes have cost.
// Example: b1 and b2 have 2 copies each, as they should. After a copy has moved from b1 to b2, `change.copyTotals` is 2.
import { IDLE, type LayoutInput } from '../input/input.ts';
import { NONE, Sets, type Places } from '../input/sets.ts';
import { leaderStep, squaredStep, type Shares } from '../input/shares.ts';
import { touchedShards } from './classes.ts';
import { staysWith } from './objective.ts';
import type { Targets } from './targets.ts';
import { Spread } from './zones.ts';

/**
 * A resource gets a table of counts if it has at least one shard for every this many brokers. Smaller
 * resources are counted on demand.
 */
const BROKERS_PER_SHARD = 8;

/** Counts positions on live brokers, by resource and in total. */
class Counts {
  readonly total: Int32Array;
  readonly #cluster: LayoutInput;
  readonly #sets: Sets;
  readonly #tables: (Int32Array | undefined)[];

  /** @param touched - the shards that may be idle, or may have a position on a broker that is not live */
  constructor(cluster: LayoutInput, sets: Sets, touched: readonly number[]) {
    this.#cluster = cluster;
    this.#sets = sets;
    this.#tables = cluster.pools.map(() => undefined);
    this.total = sets.tally(cluster.brokers.counts());
    for (const s of touched) {
      const { live } = cluster.pool(s);
      for (let position = sets.first[s]!; position < sets.end[s]!; position++)
        if (cluster.state[s] === IDLE || live[sets.broker[position]!] === 0)
          this.total[sets.broker[position]!]!--;
    }
  }

  inResource(r: number, b: number): number {
    const table = this.#tables[r];
    if (table !== undefined) return table[b]!;
    const { shards, state, brokers } = this.#cluster;
    const from = shards.first[r]!;
    const to = shards.first[r + 1]!;
    if ((to - from) * BROKERS_PER_SHARD >= brokers.nowhere) {
      const counts = (this.#tables[r] = brokers.counts());
      for (let s = from; s < to; s++) if (state[s] !== IDLE) this.#sets.tally(counts, s, s + 1);
      return counts[b]!;
    }
    let count = 0;
    for (let s = from; s < to; s++) if (state[s] !== IDLE && this.#sets.has(s, b)) count++;
    return count;
  }

  /** Gives a position of the resource to another broker. */
  move(r: number, position: number, to: number): void {
    const { live } = this.#cluster.pools[r]!;
    const from = this.#sets.broker[position]!;
    const table = this.#tables[r];
    this.#sets.broker[position] = to;
    this.total[from]! -= live[from]!;
    this.total[to]! += live[to]!;
    if (table === undefined) return;
    table[from]!--;
    table[to]!++;
  }
}

export class Draft implements Places {
  readonly cluster: LayoutInput;
  readonly targets: Targets;
  readonly leader: Int32Array;
  readonly copies: Sets;
  /** The shard of each position. */
  readonly shardOf: Int32Array;
  /**
   * The net change since the draft was made: in each part of the objective, and in the hand-overs, copies and
   * bytes that the layout moves.
   */
  readonly change = {
    leadersPerResource: 0,
    leaderTotals: 0,
    zoneViolations: 0,
    copiesPerResource: 0,
    zonesLost: 0,
    untradedZonesLost: 0,
    crowding: 0,
    copyTotals: 0,
    handOvers: 0,
    copies: 0,
    bytes: 0,
  };
  readonly #led: Counts;
  readonly #copied: Counts;
  readonly #spread: Spread;

  constructor(cluster: LayoutInput, targets: Targets, { leader, copies }: Places) {
    const leaders = Sets.ofOne(leader);
    this.cluster = cluster;
    this.targets = targets;
    this.leader = leaders.broker;
    this.copies = copies.clone();
    this.shardOf = copies.shardOf;
    const touched = touchedShards(cluster, targets, this);
    this.#led = new Counts(cluster, leaders, touched);
    this.#copied = new Counts(cluster, this.copies, touched);
    this.#spread = new Spread(cluster);
  }

  /** Returns how many copies a live broker has and may keep. */
  copiesOn(b: number): number {
    return this.#copied.total[b]!;
  }

  /** Returns how the number of copies made changes if the position goes to the broker: -1, 0 or 1. */
  copiesAdded(position: number, to: number): number {
    const s = this.shardOf[position]!;
    const today = this.cluster.copies;
    return Number(today.has(s, this.copies.broker[position]!)) - Number(today.has(s, to));
  }

  /** Returns how `copiesPerResource` changes if the position goes to the broker. */
  imbalanceAdded(position: number, to: number): number {
    const r = this.cluster.shards.resourceOf[this.shardOf[position]!]!;
    const from = this.copies.broker[position]!;
    const shares = this.targets.copies.shares[r]!;
    return (
      squaredStep(shares, to, this.#copied.inResource(r, to)) -
      squaredStep(shares, from, this.#copied.inResource(r, from) - 1)
    );
  }

  /**
   * Moves a copy between two live brokers. If that copy is the leader's, the caller must also move the
   * leadership.
   */
  move(position: number, to: number): void {
    const { cluster, targets, change } = this;
    const s = this.shardOf[position]!;
    const r = cluster.shards.resourceOf[s]!;
    const from = this.copies.broker[position]!;
    const counts = this.#copied;
    const added = this.copiesAdded(position, to);
    change.copies += added;
    change.bytes += added * cluster.shards.sizes[s]!;
    change.copiesPerResource += this.imbalanceAdded(position, to);
    change.copyTotals += totalsChange(targets.copies.totals, counts, from, to);
    const changesZone = cluster.brokers.groupOf[from] !== cluster.brokers.groupOf[to];
    if (changesZone) this.#countZones(s, -1);
    counts.move(r, position, to);
    if (changesZone) this.#countZones(s, 1);
  }

  /** Moves a leadership between two live brokers. */
  lead(s: number, to: number): void {
    const { cluster, targets, change } = this;
    const from = this.leader[s]!;
    if (from === to || from === NONE) return;
    const r = cluster.shards.resourceOf[s]!;
    const counts = this.#led;
    const shares = targets.leaders.shares[r]!;
    change.handOvers += Number(staysWith(cluster, s, from)) - Number(staysWith(cluster, s, to));
    change.leadersPerResource +=
      leaderStep(shares, to, counts.inResource(r, to)) -
      leaderStep(shares, from, counts.inResource(r, from) - 1);
    change.leaderTotals += totalsChange(targets.leaders.totals, counts, from, to);
    counts.move(r, s, to);
  }

  #countZones(s: number, sign: 1 | -1): void {
    const rule = this.targets.zones[this.cluster.shards.resourceOf[s]!]!;
    const spread = this.#spread.read(this.copies, s);
    this.change.zoneViolations += sign * spread.violations(rule);
    this.change.crowding += sign * spread.crowding;
    const lost = sign * spread.zonesLost(rule, this.targets.mayDouble[s]!);
    this.change.zonesLost += lost;
    if (!rule.tradesZones) this.change.untradedZonesLost += lost;
  }
}

function totalsChange(totals: Shares, { total }: Counts, from: number, to: number): number {
  return squaredStep(totals, to, total[to]!) - squaredStep(totals, from, total[from]! - 1);
}
