// Measures leaders and copies against the targets (`docs/concepts/placement.md`).
// Example: three brokers lead 4, 1 and 1 shards of a resource. Each should lead 2, so `leadersPerResource` is 2 + 1 + 1.
import type { Objective } from '../../model/index.ts';
import { EMPTY, IDLE, type LayoutInput } from '../input/input.ts';
import { NONE, type Sets } from '../input/sets.ts';
import { outside, type Shares } from '../input/shares.ts';
import type { Targets } from './targets.ts';
import { Spread } from './zones.ts';

/** The leader, or NONE, and the copies of every shard. */
export interface Places {
  readonly leader: Int32Array;
  readonly copies: Sets;
}

export function objectiveOf(cluster: LayoutInput, targets: Targets, { leader, copies }: Places): Objective {
  const { brokers, shards } = cluster;
  const spread = new Spread(cluster);
  const led = brokers.counts();
  const copied = brokers.counts();
  const allLed = brokers.counts();
  const allCopied = brokers.counts();
  const misplaced = brokers.counts();
  const sum = { unmet: 0, leadersPerResource: 0, zoneViolations: 0, copiesPerResource: 0, zonesLost: 0 };
  const distance = (shares: Shares, counts: Int32Array, squared: boolean): number => {
    const { floor, ceiling, rankPenalty } = shares;
    let total = 0;
    for (const b of brokers.liveList) {
      const count = counts[b]!;
      if (floor[b]! <= count && count <= ceiling[b]!) continue;
      const off = outside(shares, b, count);
      total += squared || rankPenalty ? off * off : off;
      if (rankPenalty && count > ceiling[b]!) total += off * rankPenalty[b]!;
    }
    return total;
  };
  targets.zones.forEach((rule, r) => {
    const { replicationFactor } = shards.resources[r]!;
    const { live, excluded } = cluster.pools[r]!;
    for (let s = shards.first[r]!; s < shards.first[r + 1]!; s++) {
      const b = leader[s]!;
      spread.read(copies, s);
      sum.unmet += b === NONE ? 2 : 1 - live[b]!;
      sum.unmet += Math.max(0, rule.factor - spread.live) + Math.max(0, copies.size(s) - replicationFactor);
      if (cluster.state[s] === IDLE) continue;
      if (b !== NONE && live[b] === 1) {
        led[b]!++;
        allLed[b]!++;
      }
      for (let position = copies.first[s]!; position < copies.end[s]!; position++) {
        copied[copies.broker[position]!]!++;
        allCopied[copies.broker[position]!]!++;
      }
      sum.zoneViolations += spread.violations(rule);
      sum.zonesLost += spread.zonesLost(rule, targets.mayDouble[s]!);
    }
    for (const b of excluded) {
      misplaced[b]! += copied[b]!;
      copied[b] = 0;
    }
    sum.leadersPerResource += distance(targets.leaders.shares[r]!, led, false);
    sum.copiesPerResource += distance(targets.copies.shares[r]!, copied, true);
    led.fill(0);
    copied.fill(0);
  });
  for (const b of brokers.liveList) sum.unmet += Math.max(0, allCopied[b]! - targets.cap[b]!);
  const leaderTotals = distance(targets.leaders.totals, allLed, true);
  const wellPlaced = allCopied.map((count, b) => count - misplaced[b]!);
  return { ...sum, leaderTotals, copyTotals: distance(targets.copies.totals, wellPlaced, true) };
}

/** The parts that the choice of leaders decides, in order. */
export function leaderParts({ unmet, leadersPerResource, leaderTotals }: Objective): number[] {
  return [unmet, leadersPerResource, leaderTotals];
}

/** The parts that the choice of copies decides, in the order of the zone policies. */
export function copyParts({ keepsZones }: Targets, objective: Omit<Objective, 'unmet'>): number[] {
  const { zoneViolations, copiesPerResource, zonesLost, copyTotals } = objective;
  const perResource = keepsZones ? [zonesLost, copiesPerResource] : [copiesPerResource, zonesLost];
  return [zoneViolations, ...perResource, copyTotals];
}

/** Whether every leader on a live broker has one of the copies. */
export function leadersHaveCopies(cluster: LayoutInput, { leader, copies }: Places): boolean {
  return leader.every((b, s) => b === NONE || copies.has(s, b) || cluster.pool(s).live[b] === 0);
}

/** Compares two lists of parts. Negative if `a` is better: the first part that differs decides. */
export function compareObjectives(a: readonly number[], b: readonly number[]): number {
  return a.reduce((order, part, i) => order || part - b[i]!, 0);
}

/** The hand-overs. Promotions and placements are none. */
export function leadersMoved(cluster: LayoutInput, { leader }: Places): number {
  let moved = 0;
  for (let s = 0; s < leader.length; s++) if (!staysWith(cluster, s, leader[s]!)) moved++;
  return moved;
}

/** Whether the broker can lead the shard without a hand-over. */
export function staysWith({ state, leader, successors }: LayoutInput, s: number, b: number): boolean {
  return b === leader[s] || state[s] === EMPTY || successors.get(s)?.includes(b) === true;
}

/** The copies of data. New and ephemeral shards have no data to copy. */
export function copiesMade(cluster: LayoutInput, { copies }: Places): number {
  let made = 0;
  for (let s = 0; s < cluster.shards.count; s++) made += madeOf(cluster, copies, s);
  return made;
}

/** The known sizes of these copies. */
export function bytesCopied(cluster: LayoutInput, { copies }: Places): number {
  return cluster.shards.rows.reduce(
    (sum, row, s) => sum + (row?.sizeBytes ?? 0) * madeOf(cluster, copies, s),
    0,
  );
}

export function madeOf(cluster: LayoutInput, copies: Sets, s: number): number {
  const added = copies.beyond(s, cluster.copies);
  return added === 0 || cluster.isNew(s) || !cluster.shards.resource(s).durable ? 0 : added;
}
