// Measures leaders and copies against the targets (`docs/reference/layouts.md`).
// Example: three brokers lead 4, 1 and 1 shards of a resource. Each should lead 2, so `leadersPerResource` is 2 + 1 + 1.
import { hasWorkerLabel, isService, objectiveList, type Objective } from '../../model/index.ts';
import type { BrokerTable } from '../input/brokers.ts';
import { EMPTY, IDLE, type LayoutInput } from '../input/input.ts';
import { NONE, type Places, type Sets } from '../input/sets.ts';
import { outside, type Shares } from '../input/shares.ts';
import { changedLeaders, touchedShards } from './classes.ts';
import { memoized, type Targets } from './targets.ts';
import { Spread } from './zones.ts';

export interface Measured extends Objective {
  /**
   * The part of `zonesLost` in resources that may not give up a zone for balanced totals. It is absent if it is 0,
   * or if no resource may do that.
   */
  readonly untradedZonesLost?: number;
}

/** The resources and the live brokers that a measurement covers. */
interface Scope {
  readonly has: (r: number) => boolean;
  readonly liveList: readonly number[];
}

const everyResource = (): boolean => true;

export function measureObjective(cluster: LayoutInput, targets: Targets, places: Places): Measured {
  return measure(cluster, targets, places, { has: everyResource, liveList: cluster.brokers.liveList });
}

/**
 * Measures the objective without the services and their workers, today and at the given places. Returns `null` unless the
 * cluster has both kinds of resource.
 */
export function measureStreams(
  cluster: LayoutInput,
  targets: Targets,
  places: Places,
): Record<'before' | 'after', Measured> | null {
  const { brokers, shards } = cluster;
  const isStream = shards.resources.map((resource) => !isService(resource));
  if (new Set(isStream).size < 2) return null;
  const liveList = brokers.liveList.filter((b) => !hasWorkerLabel(brokers.rows[b]!.labels));
  const scope: Scope = { has: (r) => isStream[r]!, liveList };
  return {
    before: measure(cluster, targets, cluster, scope),
    after: measure(cluster, targets, places, scope),
  };
}

function measure(cluster: LayoutInput, targets: Targets, places: Places, scope: Scope): Measured {
  const { leader, copies } = places;
  const ofShards = measureShards(cluster, targets, leader, copies, scope);
  const ofBrokers = measureBrokers(cluster, targets, leader, copies, scope);
  const { untradedZonesLost } = ofShards;
  return {
    unmet: ofShards.unmet + ofBrokers.aboveCaps,
    leadersPerResource: ofBrokers.leadersPerResource,
    zoneViolations: ofShards.zoneViolations,
    copiesPerResource: ofBrokers.copiesPerResource,
    zonesLost: ofShards.zonesLost,
    leaderTotals: ofBrokers.leaderTotals,
    copyTotals: ofBrokers.copyTotals,
    ...(untradedZonesLost > 0 && { untradedZonesLost }),
  };
}

type ShardParts = Record<'unmet' | 'zoneViolations' | 'zonesLost' | 'untradedZonesLost', number>;

/** Measures what each shard lacks by itself: a live leader, the right number of copies, and zones. */
function measureShards(
  cluster: LayoutInput,
  targets: Targets,
  leader: Int32Array,
  copies: Sets,
  { has }: Scope,
): ShardParts {
  const { shards, state } = cluster;
  const spread = new Spread(cluster);
  const sum = { unmet: 0, zoneViolations: 0, zonesLost: targets.zonesLostInClasses, untradedZonesLost: 0 };
  for (const s of touchedShards(cluster, targets, { leader, copies })) {
    if (!has(shards.resourceOf[s]!)) continue;
    const b = leader[s]!;
    const rule = targets.zones[shards.resourceOf[s]!]!;
    spread.read(copies, s);
    sum.unmet += b === NONE ? 2 : 1 - cluster.pool(s).live[b]!;
    sum.unmet +=
      Math.max(0, rule.factor - spread.live) +
      Math.max(0, copies.size(s) - shards.resource(s).replicationFactor);
    if (state[s] === IDLE) continue;
    sum.zoneViolations += spread.violations(rule);
    const lost = spread.zonesLost(rule, targets.mayDouble[s]!);
    sum.zonesLost += lost;
    if (targets.tradesZones && !rule.tradesZones) sum.untradedZonesLost += lost;
    if (targets.zonesLostInClasses > 0 && targets.classOf[s] !== NONE)
      sum.zonesLost -= spread.read(cluster.copies, s).zonesLost(rule, targets.mayDouble[s]!);
  }
  return sum;
}

type BrokerParts = Record<
  'leadersPerResource' | 'copiesPerResource' | 'leaderTotals' | 'copyTotals' | 'aboveCaps',
  number
>;

/** Measures how far the brokers are from their shares, for each resource and in total, and above their caps. */
function measureBrokers(
  cluster: LayoutInput,
  targets: Targets,
  leader: Int32Array,
  copies: Sets,
  { has, liveList }: Scope,
): BrokerParts {
  const { brokers, pools } = cluster;
  const led = brokers.counts();
  const copied = brokers.counts();
  const allLed = brokers.counts();
  const allCopied = brokers.counts();
  const misplaced = brokers.counts();
  let leadersPerResource = 0;
  let copiesPerResource = 0;
  const inScope = new Set(liveList);
  const measuredIn = memoized((pool: BrokerTable) => pool.liveList.filter((b) => inScope.has(b)));
  pools.forEach((pool, r) => {
    if (!has(r)) return;
    const among = measuredIn(pool);
    for (const b of among) led[b] = copied[b] = 0;
    countResource(cluster, r, { leader, copies }, { led, copied, misplaced });
    leadersPerResource += distance(targets.leaders.shares[r]!, led, among, false, allLed);
    copiesPerResource += distance(targets.copies.shares[r]!, copied, among, true, allCopied);
  });
  return {
    leadersPerResource,
    copiesPerResource,
    leaderTotals: distance(targets.leaders.totals, allLed, liveList, true, led),
    copyTotals: distance(targets.copies.totals, allCopied, liveList, true, copied),
    aboveCaps: liveList.reduce(
      (sum, b) => sum + Math.max(0, allCopied[b]! + misplaced[b]! - targets.cap[b]!),
      0,
    ),
  };
}

/** Adds a resource's shards to the counts. A copy outside the resource's pool counts as misplaced. */
function countResource(
  { shards, state, pools }: LayoutInput,
  r: number,
  { leader, copies: { first, end, broker } }: { leader: Int32Array; copies: Sets },
  { led, copied, misplaced }: Record<'led' | 'copied' | 'misplaced', Int32Array>,
): void {
  const { live } = pools[r]!;
  for (let s = shards.first[r]!, last = shards.first[r + 1]!; s < last; s++) {
    if (state[s] === IDLE) continue;
    if (leader[s] !== NONE) led[leader[s]!]!++;
    for (let position = first[s]!; position < end[s]!; position++)
      (live[broker[position]!] === 1 ? copied : misplaced)[broker[position]!]!++;
  }
}

/**
 * Sums how far the brokers' counts are outside their floors and ceilings. As a side effect, it adds each
 * count to `totals`.
 */
function distance(
  shares: Shares,
  counts: Int32Array,
  among: readonly number[],
  squared: boolean,
  totals: Int32Array,
): number {
  const { floor, ceiling, rankPenalty } = shares;
  let sum = 0;
  for (let i = 0; i < among.length; i++) {
    const b = among[i]!;
    const count = counts[b]!;
    totals[b]! += count;
    if (floor[b]! <= count && count <= ceiling[b]!) continue;
    const off = outside(shares, b, count);
    sum += squared || rankPenalty ? off * off : off;
    if (rankPenalty && count > ceiling[b]!) sum += off * rankPenalty[b]!;
  }
  return sum;
}

/** Returns the parts of the objective that depend on the leaders, the most important first. */
export function leaderParts({ unmet, leadersPerResource, leaderTotals }: Objective): number[] {
  return [unmet, leadersPerResource, leaderTotals];
}

/**
 * Returns the parts of the objective that depend on the copies, the most important first. The order depends
 * on the zone policies.
 */
export function copyParts(
  { keepsZones, tradesZones }: Targets,
  objective: Omit<Measured, 'unmet'>,
): number[] {
  const { zoneViolations, copiesPerResource, zonesLost, copyTotals, untradedZonesLost = 0 } = objective;
  if (tradesZones) return [zoneViolations, untradedZonesLost, copiesPerResource, copyTotals, zonesLost];
  const perResource = keepsZones ? [zonesLost, copiesPerResource] : [copiesPerResource, zonesLost];
  return [zoneViolations, ...perResource, copyTotals];
}

/** Whether the objective `after` is strictly better than `before`, so that a layout is worth its moves. */
export function improves(targets: Targets, after: Measured, before: Measured): boolean {
  const partsOf = (own: Measured): number[] =>
    targets.tradesZones ? [...leaderParts(own), ...copyParts(targets, own)] : objectiveList(own);
  return compareObjectives(partsOf(after), partsOf(before)) < 0;
}

/** Whether every leader on a live broker has a copy of its shard. */
export function leadersHaveCopies(cluster: LayoutInput, { leader, copies }: Places): boolean {
  for (let s = 0; s < leader.length; s++) {
    const b = leader[s]!;
    if (b !== NONE && !copies.has(s, b) && cluster.pool(s).live[b] === 1) return false;
  }
  return true;
}

/** Compares two lists of parts. Negative if `a` is better: the first part that differs decides. */
export function compareObjectives(a: readonly number[], b: readonly number[]): number {
  return a.reduce((order, part, i) => order || part - b[i]!, 0);
}

/** Counts the hand-overs of a layout. Promotions and placements are not hand-overs. */
export function leadersMoved(cluster: LayoutInput, { leader }: Places): number {
  return changedLeaders(cluster.leader, leader).filter((s) => !staysWith(cluster, s, leader[s]!)).length;
}

/** Whether the broker can lead the shard without a hand-over. */
export function staysWith({ state, leader, successors }: LayoutInput, s: number, b: number): boolean {
  return b === leader[s] || state[s] === EMPTY || successors.get(s)?.includes(b) === true;
}

/** Counts the copies of data that a layout makes. New and ephemeral shards have no data to copy. */
export function copiesMade(cluster: LayoutInput, targets: Targets, places: Places): number {
  return touchedShards(cluster, targets, places).reduce(
    (sum, s) => sum + countNewCopies(cluster, places.copies, s),
    0,
  );
}

/** Returns the sum of the known sizes of the copies that a layout makes. */
export function bytesCopied(cluster: LayoutInput, { copies }: Places): number {
  return cluster.shards.rows.reduce(
    (sum, row, s) => sum + (row?.sizeBytes ?? 0) * countNewCopies(cluster, copies, s),
    0,
  );
}

export function countNewCopies(cluster: LayoutInput, copies: Sets, s: number): number {
  const added = copies.beyond(s, cluster.copies);
  return added === 0 || cluster.isNew(s) || !cluster.shards.resource(s).durable ? 0 : added;
}
