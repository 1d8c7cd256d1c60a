import { IDLE, type LayoutInput } from '../input/input.ts';
import { NONE, type Sets } from '../input/sets.ts';
import { outside, type Shares } from '../input/shares.ts';
import type { Targets } from './targets.ts';
import type { Objective } from '../types.ts';
import { Spread } from './zones.ts';

/** The leader, or NONE, and the copies of every shard. */
export interface Places {
  readonly leader: Int32Array;
  readonly copies: Sets;
}

/** Measures parts 1 to 7 of the objective (`docs/concepts/placement.md`). */
export function objectiveOf(cluster: LayoutInput, targets: Targets, { leader, copies }: Places): Objective {
  const { brokers, shards } = cluster;
  const spread = new Spread(cluster);
  const [led, copied, allLed, allCopied] = [
    brokers.counts(),
    brokers.counts(),
    brokers.counts(),
    brokers.counts(),
  ];
  const misplaced = brokers.counts();
  const sum = { unmet: 0, leaders: 0, zones: 0, copies: 0, narrowed: 0 };
  const distance = (shares: Shares, counts: Int32Array, squared: boolean): number => {
    let total = 0;
    for (const b of brokers.liveList) {
      const off = outside(shares, b, counts[b]!);
      if (off === 0) continue;
      total += squared || shares.toll ? off * off : off;
      if (shares.toll && counts[b]! > shares.ceiling[b]!) total += off * shares.toll[b]!;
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
      for (let seat = copies.first[s]!; seat < copies.end[s]!; seat++) {
        copied[copies.broker[seat]!]!++;
        allCopied[copies.broker[seat]!]!++;
      }
      sum.zones += spread.violations(rule);
      sum.narrowed += Math.max(
        0,
        Math.min(spread.live, rule.factor) - (spread.live - spread.doubled) - targets.mayDouble[s]!,
      );
    }
    for (const b of excluded) {
      misplaced[b]! += copied[b]!;
      copied[b] = 0;
    }
    sum.leaders += distance(targets.leaders.shares[r]!, led, false);
    sum.copies += distance(targets.copies.shares[r]!, copied, true);
    led.fill(0);
    copied.fill(0);
  });
  for (const b of brokers.liveList) sum.unmet += Math.max(0, allCopied[b]! - targets.cap[b]!);
  const leaderTotals = distance(targets.leaders.totals, allLed, true);
  const copyTotals = distance(
    targets.copies.totals,
    allCopied.map((count, b) => count - misplaced[b]!),
    true,
  );
  return [sum.unmet, sum.leaders, leaderTotals, sum.zones, sum.copies, sum.narrowed, copyTotals];
}

/** Negative if `a` is better than `b`: the first part that differs decides. */
export function compareObjectives(a: readonly number[], b: readonly number[]): number {
  return a.reduce((order, part, i) => order || part - b[i]!, 0);
}
