// Turns a zone policy into limits for each shard, and into each broker's part of the copies.
// Example: with three copies in three zones, `zone` and `majority` allow one copy in a zone, and `broker` up to two.
import type { ZonePolicy } from '../../model/index.ts';
import { SOLO, VACANT, type BrokerTable } from '../input/brokers.ts';
import type { LayoutInput } from '../input/input.ts';
import type { Sets } from '../input/sets.ts';
import { EPSILON, waterFill } from '../input/shares.ts';

/** What a zone policy requires of every shard with a given number of copies. */
export interface ZoneRule {
  readonly policy: ZonePolicy;
  /** Copies of a shard. */
  readonly factor: number;
  /** The most copies of a shard in one zone. */
  readonly most: number;
  /** What `most` would be if every zone had enough brokers. */
  readonly wanted: number;
  /** The fewest zones that a shard should span. */
  readonly span: number;
}

/**
 * The rule of a policy, with its limit raised if the zones have too few brokers. Ignores caps.
 *
 * @param evenZones - `zone` allows no more copies in a zone than an even spread needs. Without it, `zone` asks only that a shard
 *   spans all zones, so five copies in three zones may lie 3, 1 and 1.
 */
export function zoneRule(
  { zones }: BrokerTable,
  policy: ZonePolicy,
  factor: number,
  evenZones = false,
): ZoneRule {
  const limits = {
    broker: factor - 1,
    majority: Math.floor((factor - 1) / 2),
    zone: evenZones ? Math.ceil(factor / zones.length) : factor - zones.length + 1,
  };
  const wanted = Math.max(1, zones.length < 2 ? factor : limits[policy]);
  const sizes = zones.map((zone) => zone.length);
  const span = Math.min(factor, zones.length, policy === 'zone' ? factor : 2);
  return { policy, factor, most: raised(wanted, factor, sizes), wanted, span };
}

/** Raises a limit per zone until the zones have space for the copies of a shard. */
function raised(limit: number, factor: number, spaces: readonly number[]): number {
  const space = spaces.reduce((sum, each) => sum + Math.min(limit, each), 0);
  return limit < factor && space < factor - EPSILON ? raised(limit + 1, factor, spaces) : limit;
}

/**
 * By broker: the part of a resource's shards of which it should have a copy, from 0 to 1. Brokers share by
 * weight, and no zone leaves its bounds. A bound that caps make unreachable gives way.
 *
 * @param capacity By broker: the largest part that its cap allows. Default: 1.
 */
export function copyParts(brokers: BrokerTable, rule: ZoneRule, capacity?: Float64Array): Float64Array {
  const { zones, live, weight } = brokers;
  const vessels = Array.from(live, (may, b) => ({
    weight: weight[b]!,
    least: 0,
    most: may * (capacity?.[b] ?? 1),
  }));
  const spaces = zones.map((zone) => zone.reduce((sum, b) => sum + vessels[b]!.most, 0));
  const most = raised(rule.most, rule.factor, spaces);
  const least = rule.policy === 'zone' && zones.length < rule.factor ? 1 : 0;
  // The zone of the leaders needs a copy of every shard.
  const leaderZone = Math.min(brokers.leaderZones.length - 1, ...zones.map(([b]) => brokers.zoneRank(b!)));
  // A zone's bounds become those of its brokers: what each has when the zone is at the bound.
  for (const zone of zones) {
    const members = zone.map((b) => vessels[b]!);
    const lower = waterFill(brokers.zoneRank(zone[0]!) === leaderZone ? 1 : least, members);
    const upper = waterFill(most, members);
    members.forEach((vessel, i) => Object.assign(vessel, { least: lower[i], most: upper[i] }));
  }
  return waterFill(rule.factor, vessels);
}

/** A zone rule for brokers with given parts. */
export interface ZoneLimits extends ZoneRule {
  /** By group: the most copies of one shard, which is the zone's part rounded up. */
  readonly limit: readonly number[];
  /** By group: the copies of one shard that it should have on average. */
  readonly part: readonly number[];
  /** Whether balance needs some shards on fewer zones than others, and the totals count too (`balanceTotals`). */
  readonly tradesZones: boolean;
}

export function zoneLimits(
  brokers: BrokerTable,
  rule: ZoneRule,
  parts: Float64Array,
  balancesTotals = false,
): ZoneLimits {
  const part = brokers.groups.map((group) => group.reduce((sum, b) => sum + parts[b]!, 0));
  const limit = part.map((sum) => Math.max(1, Math.min(rule.most, Math.ceil(sum - EPSILON))));
  const hasChoice =
    brokers.zones.length > rule.span && limit.some((copies, group) => group > VACANT && copies > 1);
  const { policy, factor, most, wanted, span } = rule;
  const tradesZones = balancesTotals && policy === 'broker' && hasChoice;
  return { policy, factor, most, wanted, span, limit, part, tradesZones };
}

/** What one more copy adds to `Spread.crowding`, in a zone that has this many. */
export function crowdingStep(count: number): number {
  return Math.max(0, count - 1);
}

/** How the copies of one shard on live brokers lie in zones. One object serves shard after shard. */
export class Spread {
  /** By group. It stays 0 for SOLO, whose brokers share no zone. */
  readonly inGroup: Int32Array;
  live = 0;
  /** Copies that are not the first in their zone. */
  doubled = 0;
  readonly #cluster: LayoutInput;

  constructor(cluster: LayoutInput) {
    this.#cluster = cluster;
    this.inGroup = new Int32Array(cluster.brokers.groups.length);
  }

  read(sets: Sets, s: number): this {
    const { groupOf, live } = this.#cluster.pool(s);
    for (let group = 0; group < this.inGroup.length; group++) this.inGroup[group] = 0;
    this.live = this.doubled = 0;
    for (let position = sets.first[s]!; position < sets.end[s]!; position++) {
      const group = groupOf[sets.broker[position]!]!;
      this.live += live[sets.broker[position]!]!;
      if (group !== SOLO && this.inGroup[group]!++ > 0 && group !== VACANT) this.doubled++;
    }
    return this;
  }

  /** Counts a zone's third copy once, its fourth twice, and so on. The loss of such a zone takes most of a shard's copies. */
  get crowding(): number {
    let sum = 0;
    for (let group = VACANT + 1; this.doubled > 1 && group < this.inGroup.length; group++)
      for (let count = 2; count < this.inGroup[group]!; count++) sum += crowdingStep(count);
    return sum;
  }

  /** `zoneViolations` of the objective: copies over their zone's limit, and zones missing. */
  violations(rule: ZoneLimits): number {
    return this.doubled === 0 ? 0 : this.#missingZones(rule) + this.#overLimits(rule);
  }

  /** `zonesLost` of the objective, for a shard of which `mayDouble` copies may share a zone with another. */
  zonesLost({ factor }: ZoneLimits, mayDouble: number): number {
    return Math.max(0, Math.min(this.live, factor) - (this.live - this.doubled) - mayDouble);
  }

  /** The fewest copies that must leave to end all violations. One copy may end two. */
  tooMany(rule: ZoneLimits): number {
    return this.doubled === 0 ? 0 : Math.max(this.#missingZones(rule), this.#overLimits(rule));
  }

  #missingZones({ factor, span }: ZoneLimits): number {
    return Math.max(0, this.doubled - (factor - span));
  }

  #overLimits({ limit }: ZoneLimits): number {
    let sum = 0;
    for (let group = VACANT + 1; group < limit.length; group++)
      sum += Math.max(0, this.inGroup[group]! - limit[group]!);
    return sum;
  }
}

/** The zones that a shard's copies span, whether their brokers are live or not. */
export function spanOf({ zone }: BrokerTable, sets: Sets, s: number): number {
  let span = 0;
  for (let position = sets.first[s]!; position < sets.end[s]!; position++) {
    let same = sets.first[s]!;
    while (zone[sets.broker[same]!] !== zone[sets.broker[position]!]) same++;
    if (same === position) span++;
  }
  return span;
}
