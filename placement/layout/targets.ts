import type { Brokers } from './brokers.ts';
import { IDLE, type Cluster } from './cluster.ts';
import { EPSILON, NO_CAP, rounded, shares, type Shares } from './shares.ts';
import { copyParts, spanOf, zoneLimits, zoneRule, type ZoneLimits, type ZoneRule } from './zones.ts';

/** The shares of leaderships, or of copies. */
export interface Target {
  /** By resource. */
  readonly shares: readonly Shares[];
  readonly totals: Shares;
}

/** The numbers that the objective measures against. */
export interface Targets {
  readonly leaders: Target;
  readonly copies: Target;
  /** By resource. */
  readonly zones: readonly ZoneLimits[];
  /** By shard: how many copies may double up in a zone before it spans fewer zones than today. */
  readonly mayDouble: Uint8Array;
  /** By broker: its cap, less the copies of idle shards. */
  readonly cap: Int32Array;
  /** By broker: `cap`, or its present copies if they are more. No layout passes it. */
  readonly wall: Int32Array;
}

/** Resources with the same zone policy and number of copies. */
interface Kind {
  readonly rule: ZoneRule;
  shards: number;
  parts: Float64Array;
}

/** Computes the targets. Shares do not depend on where copies are, so a move never changes them. */
export function targetsOf(cluster: Cluster): Targets {
  const { brokers, shards, copies, snapshot } = cluster;
  const counted = shards.resources.map(() => 0);
  const [idle, active] = [brokers.counts(), brokers.counts()];
  const mayDouble = new Uint8Array(shards.count);
  shards.resourceOf.forEach((r, s) => {
    copies.tally(cluster.state[s] === IDLE ? idle : active, s, s + 1);
    if (cluster.state[s] !== IDLE) counted[r]!++;
    mayDouble[s] = Math.max(
      0,
      cluster.factor(r) - Math.min(spanOf(brokers, copies, s), brokers.zones.length),
    );
  });
  const cap = brokers.cap.map((most, b) => Math.max(0, most - idle[b]!));
  const kindOf = memoized((policy: ZoneRule['policy']) =>
    memoized((factor: number): Kind => {
      const rule = zoneRule(brokers, policy, factor);
      return { rule, shards: 0, parts: copyParts(brokers, rule) };
    }),
  );
  const kinds = shards.resources.map((row, r) =>
    kindOf(row.zonePolicy ?? snapshot.policy.zonePolicy)(cluster.factor(r)),
  );
  kinds.forEach((kind, r) => (kind.shards += counted[r]!));
  const totals = fitCaps(brokers, [...new Set(kinds)], cap);
  // Vacant seats are paid for by their shards, not as an imbalance.
  const open = (share: Shares): Shares => ({
    ...share,
    ceiling: share.ceiling.fill(NO_CAP, brokers.nowhere),
  });
  const leadersOf = memoized((count: number) => open(shares(count, brokers)));
  const tolerant = (parts: Float64Array): Shares => open(rounded(parts, snapshot.policy.copyTolerance));
  const copiesOf = memoized(({ parts }: Kind) =>
    memoized((count: number) => tolerant(parts.map((part) => part * count))),
  );
  return {
    leaders: { shares: counted.map(leadersOf), totals: leadersOf(counted.reduce((sum, n) => sum + n, 0)) },
    copies: { shares: kinds.map((kind, r) => copiesOf(kind)(counted[r]!)), totals: tolerant(totals) },
    zones: kinds.map(memoized(({ rule, parts }: Kind) => zoneLimits(brokers, rule, parts))),
    mayDouble,
    cap,
    wall: cap.map((most, b) => Math.max(most, active[b]!)),
  };
}

/**
 * Divides each cap among the kinds in proportion to what they would put on the broker. Other brokers take the
 * rest, and may become full in turn.
 *
 * @returns By broker: its share of all copies.
 */
function fitCaps(brokers: Brokers, kinds: readonly Kind[], cap: Int32Array): Float64Array {
  const capacities = kinds.map(({ parts }) => parts.map(() => 1));
  for (;;) {
    const totals = Float64Array.from(cap, (_, b) =>
      kinds.reduce((sum, kind) => sum + kind.shards * kind.parts[b]!, 0),
    );
    const full = brokers.liveList.filter((b) => totals[b]! > cap[b]! + EPSILON);
    if (full.length === 0) return totals;
    kinds.forEach((kind, i) => {
      for (const b of full) capacities[i]![b] = (kind.parts[b]! * cap[b]!) / totals[b]!;
      kind.parts = copyParts(brokers, kind.rule, capacities[i]);
    });
  }
}

function memoized<Key, Value>(compute: (key: Key) => Value): (key: Key) => Value {
  const values = new Map<Key, Value>();
  return (key) => values.get(key) ?? values.set(key, compute(key)).get(key)!;
}
