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
  /** The number of copies of each shard. */
  readonly factor: number;
  /** The most copies of a shard in one zone. */
  readonly most: number;
  /** What `most` would be if every zone had enough brokers. */
  readonly wanted: number;
  /** The fewest zones that a shard should span. */
  readonly span: number;
}

/**
 * Returns the rule of a zone policy. The limit per zone is raised if the zones have too few brokers for it.
 * Caps are ignored.
 *
 * @param evenZones - if true, the policy `zone` allows no more copies in a zone than an even spread needs.
 * Otherwise it only asks that a shard spans all zones, so five copies in three zones may lie 3, 1 and 1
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
 * Returns, for each broker, the fraction of a resource's shards that the broker should have a copy of. The
 * brokers share by weight, within the bounds of their zones. A bound that the caps make unreachable is
 * relaxed.
 *
 * @param capacity - the largest fraction that each broker's cap allows. Default: 1
 */
export function copyParts(brokers: BrokerTable, rule: ZoneRule, capacity?: Float64Array): Float64Array {
  const { zones, liveList, weight } = brokers;
  const vessels = new Map(
    liveList.map((b) => [b, { weight: weight[b]!, least: 0, most: capacity?.[b] ?? 1 }]),
  );
  const spaces = zones.map((zone) => zone.reduce((sum, b) => sum + vessels.get(b)!.most, 0));
  const most = raised(rule.most, rule.factor, spaces);
  const least = rule.policy === 'zone' && zones.length < rule.factor ? 1 : 0;
  // The preferred leader zone needs a copy of every shard, so its lower bound is 1.
  const leaderZone = Math.min(brokers.leaderZones.length - 1, ...zones.map(([b]) => brokers.zoneRank(b!)));
  // Turn each zone's bounds into bounds for its brokers: what each broker has when the zone is at that bound.
  for (const zone of zones) {
    const members = zone.map((b) => vessels.get(b)!);
    const lower = waterFill(brokers.zoneRank(zone[0]!) === leaderZone ? 1 : least, members);
    const upper = waterFill(most, members);
    members.forEach((vessel, i) => Object.assign(vessel, { least: lower[i], most: upper[i] }));
  }
  const parts = new Float64Array(brokers.nowhere + 1);
  waterFill(rule.factor, [...vessels.values()]).forEach((part, i) => (parts[liveList[i]!] = part));
  return parts;
}

/** A zone rule, with limits for each group that follow from the brokers' parts of the copies. */
export interface ZoneLimits extends ZoneRule {
  /** For each group, the most copies that one shard may have there. It is the group's `part`, rounded up. */
  readonly limit: readonly number[];
  /** For each group, how many copies of one shard the group should have on average. */
  readonly part: readonly number[];
  /**
   * Whether the resource gives up zones to balance the brokers' totals. That needs `balanceTotals`, and zones
   * so uneven that some shards must span fewer zones than others.
   */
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

/** Returns what one more copy adds to `Spread.crowding`, in a zone that has `count` copies of the shard. */
export function crowdingStep(count: number): number {
  return Math.max(0, count - 1);
}

/**
 * Describes how one shard's copies on live brokers are spread over the zones. One object is reused for shard
 * after shard, through `read`.
 */
export class Spread {
  /** The shard's copies in each group. The entry of SOLO stays 0, because its brokers share no zone. */
  readonly inGroup: Int32Array;
  live = 0;
  /** The number of copies that are not the first copy in their zone. */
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
      if (group === SOLO) continue;
      const earlier = this.inGroup[group]!++;
      this.doubled += group !== VACANT && earlier > 0 ? 1 : 0;
    }
    return this;
  }

  /**
   * A penalty for crowded zones: 1 for a zone's third copy, 2 for its fourth, and so on. The loss of such a
   * zone takes most of a shard's copies.
   */
  get crowding(): number {
    let sum = 0;
    for (let group = VACANT + 1; this.doubled > 1 && group < this.inGroup.length; group++)
      for (let count = 2; count < this.inGroup[group]!; count++) sum += crowdingStep(count);
    return sum;
  }

  /**
   * Returns the shard's part of the objective's `zoneViolations`: the copies above their zone's limit, plus
   * the required zones that are missing.
   */
  violations(rule: ZoneLimits): number {
    return this.doubled === 0 ? 0 : this.#missingZones(rule) + this.#overLimits(rule);
  }

  /**
   * Returns the shard's part of the objective's `zonesLost`, given that `mayDouble` of its copies may share a
   * zone with another copy.
   */
  zonesLost({ factor }: ZoneLimits, mayDouble: number): number {
    return Math.max(0, Math.min(this.live, factor) - (this.live - this.doubled) - mayDouble);
  }

  /**
   * Returns the fewest copies that must move to end all violations of the rule. Moving one copy may end two
   * violations.
   */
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

/** Counts the zones that a shard's copies span, whether their brokers are live or not. */
export function countZones({ zone }: BrokerTable, sets: Sets, s: number): number {
  let span = 0;
  for (let position = sets.first[s]!; position < sets.end[s]!; position++) {
    let same = sets.first[s]!;
    while (zone[sets.broker[same]!] !== zone[sets.broker[position]!]) same++;
    if (same === position) span++;
  }
  return span;
}
