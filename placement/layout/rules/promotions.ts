// Spreads promotions over brokers that the flow of leaders does not balance: brokers without a share of the
// leaderships, and stand-ins. The brokers of each rank divide the promotions by weight.
// Example: four shards lose their leader, and only two draining brokers have them in sync. Each of the two
// gets two shards.
import type { BrokerTable } from '../input/brokers.ts';
import type { LayoutInput } from '../input/input.ts';
import { solve } from '../flow/solve.ts';
import { NONE, Sets } from '../input/sets.ts';
import { NO_CAP, rounded, squaredStep, type Shares } from '../input/shares.ts';
import { MAJOR, minorFor, scoreCost } from './costs.ts';

/** This flow ignores zones, so it has only two groups: all real brokers, and `nowhere`. */
const ANY = 0;
const NOWHERE = 1;

/**
 * Picks a leader for each shard in `choices`, and writes it to `leader`.
 *
 * @param leader - the leader of each shard, or NONE
 * @param choices - for each shard to decide, the brokers that may take it. They all have the same rank
 */
export function balancePromotions(
  cluster: LayoutInput,
  leader: Int32Array,
  choices: ReadonlyMap<number, readonly number[]>,
): void {
  for (const [s, able] of choices) leader[s] = able[0]!;
  if ([...choices.values()].every((able) => able.length === 1)) return;
  const { brokers, shards, pools } = cluster;
  const first = new Int32Array(shards.count + 1);
  leader.forEach((_, s) => (first[s + 1] = first[s]! + (choices.get(s)?.length ?? 0)));
  const known = new Sets(first);
  const candidates = new Map<number, Set<number>>();
  for (const [s, able] of choices) {
    const r = shards.resourceOf[s]!;
    if (!candidates.has(r)) candidates.set(r, new Set());
    known.set(s, able);
    for (const b of able) candidates.get(r)!.add(b);
  }
  const unbounded = sharesWithinRanks(brokers, [], leader);
  const shares = pools.map((pool, r) => {
    const leaders = leader.subarray(shards.first[r], shards.first[r + 1]);
    return candidates.has(r) ? sharesWithinRanks(pool, [...candidates.get(r)!], leaders) : unbounded;
  });
  const everyCandidate = new Set([...candidates.values()].flatMap((own) => [...own]));
  const totals = sharesWithinRanks(brokers, [...everyCandidate], leader);
  const positions = new Sets(first.map((_, s) => s));
  leader.forEach((b, s) => b !== NONE && positions.add(s, choices.has(s) ? brokers.nowhere : b));
  const groups = [[...brokers.rows.keys()], [brokers.nowhere]];
  const minor = minorFor(cluster, shards.count);
  const { totalShare } = minor;
  let shard = NONE;
  solve({
    positions,
    pinned: Uint8Array.from(leader, (_, s) => Number(!choices.has(s))),
    classOf: new Int32Array(shards.count).fill(NONE),
    firstShard: shards.first,
    resourceOf: shards.resourceOf,
    known,
    groups,
    groupsOf: pools.map(() => groups),
    groupOf: brokers.counts().map((_, b) => (b === brokers.nowhere ? NOWHERE : ANY)),
    costs: {
      select: (s) => (shard = s),
      isCheapest: () => !choices.has(shard),
      at: (b) => {
        if (b === positions.broker[shard] && !known.has(shard, b)) return 0;
        if (!known.has(shard, b)) return Infinity;
        return scoreCost(cluster, shard, b, minor);
      },
      nonReplica: () => Infinity,
      shift: (from, to) => (to === NOWHERE ? Infinity : from === NOWHERE ? -MAJOR.vacant : 0),
      shiftMinor: () => 0,
    },
    shares,
    totals,
    cellUnit: MAJOR.resourceShare,
    totalUnit: totalShare,
    score: (s, b) => cluster.score(s, b),
    cellStep: (own, b, count) => MAJOR.resourceShare * squaredStep(own, b, count),
    capStep: () => 0,
    totalStep: (b, count) => totalShare * squaredStep(totals, b, count),
  });
  for (const s of choices.keys()) leader[s] = positions.broker[s]!;
}

/**
 * Returns shares in which the candidates of each rank divide what they lead together, by weight. Brokers that
 * are not candidates may lead any number.
 */
function sharesWithinRanks(pool: BrokerTable, candidates: readonly number[], leader: Int32Array): Shares {
  const { rank, weight } = pool;
  const led = pool.counts();
  for (const b of leader) if (b !== NONE) led[b]!++;
  const ranks = new Map(candidates.map((b) => [rank[b]!, { led: 0, weight: 0 }]));
  for (const b of candidates) {
    ranks.get(rank[b]!)!.led += led[b]!;
    ranks.get(rank[b]!)!.weight += weight[b]!;
  }
  const parts = new Float64Array(led.length);
  for (const b of candidates) {
    const together = ranks.get(rank[b]!)!;
    parts[b] = (together.led * weight[b]!) / together.weight;
  }
  const { floor, ceiling, exact } = rounded(parts);
  const bounds = pool.counts().fill(NO_CAP);
  for (const b of candidates) bounds[b] = ceiling[b]!;
  return { floor, ceiling: bounds, exact, rankPenalty: undefined };
}
