// Spreads promotions over brokers that the flow of leaders does not balance: brokers without a share of the
// leaderships, and stand-ins. The brokers of each rank divide the promotions by weight.
// Example: four shards lose their leader, and only two draining brokers have them in sync. Each of the two
// gets two shards.
import type { BrokerTable } from '../input/brokers.ts';
import type { LayoutInput } from '../input/input.ts';
import type { FlowProblem } from '../flow/problem.ts';
import { solve } from '../flow/solve.ts';
import { NONE, Sets } from '../input/sets.ts';
import { NO_CAP, rounded, type Shares } from '../input/shares.ts';
import { MAJOR, minorFor, scoreCost, type Minor } from './costs.ts';

/** This flow ignores zones, so it has only two groups: all real brokers, and `nowhere`. */
const ANY = 0;
const NOWHERE = 1;

/** For each shard to decide, the brokers that may take it. */
type Choices = ReadonlyMap<number, readonly number[]>;

/**
 * Picks a leader for each shard in `choices`, and writes it to `leader`.
 *
 * @param leader - the leader of each shard, or NONE
 * @param choices - for each shard to decide, the brokers that may take it. They all have the same rank
 */
export function balancePromotions(cluster: LayoutInput, leader: Int32Array, choices: Choices): void {
  for (const [s, able] of choices) leader[s] = able[0]!;
  if (choices.values().every((able) => able.length === 1)) return;
  const { brokers, shards } = cluster;
  const known = toSets(choices, shards.count);
  const { shares, totals } = sharePromotions(cluster, leader, choices);
  // Each shard has one position, which is its leadership. The shards to decide begin nowhere.
  const positions = new Sets(known.first.map((_, s) => s));
  leader.forEach((b, s) => b !== NONE && positions.add(s, choices.has(s) ? brokers.nowhere : b));
  const groups = [[...brokers.rows.keys()], [brokers.nowhere]];
  const minor = minorFor(cluster, shards.count);
  const { totalShare } = minor;
  solve({
    positions,
    pinned: Uint8Array.from(leader, (_, s) => Number(!choices.has(s))),
    classOf: new Int32Array(shards.count).fill(NONE),
    firstShard: shards.first,
    resourceOf: shards.resourceOf,
    known,
    groups,
    groupsOf: cluster.pools.map(() => groups),
    groupOf: brokers.counts().map((_, b) => (b === brokers.nowhere ? NOWHERE : ANY)),
    costs: promotionCosts(cluster, { positions, known, choices, minor }),
    shares,
    totals,
    cellUnit: MAJOR.resourceShare,
    totalUnit: totalShare,
    score: (s, b) => cluster.score(s, b),
    cellCost: 'squared',
    caps: null,
    effort: cluster.effort,
  });
  for (const s of choices.keys()) leader[s] = positions.broker[s]!;
}

/** Returns the brokers that may take each shard, as sets. A shard that is not to be decided has none. */
function toSets(choices: Choices, shardCount: number): Sets {
  const first = new Int32Array(shardCount + 1);
  for (let s = 0; s < shardCount; s++) first[s + 1] = first[s]! + (choices.get(s)?.length ?? 0);
  const sets = new Sets(first);
  for (const [s, able] of choices) sets.set(s, able);
  return sets;
}

/** Returns how many shards each candidate should lead: of each resource, and in total. */
function sharePromotions(
  { brokers, shards, pools }: LayoutInput,
  leader: Int32Array,
  choices: Choices,
): { shares: Shares[]; totals: Shares } {
  const candidatesByResource = new Map<number, Set<number>>();
  for (const [s, able] of choices) {
    const r = shards.resourceOf[s]!;
    if (!candidatesByResource.has(r)) candidatesByResource.set(r, new Set());
    for (const b of able) candidatesByResource.get(r)!.add(b);
  }
  const unbounded = sharesWithinRanks(brokers, [], leader);
  const shares = pools.map((pool, r) => {
    const candidates = candidatesByResource.get(r);
    if (candidates === undefined) return unbounded;
    return sharesWithinRanks(pool, [...candidates], leader.subarray(shards.first[r], shards.first[r + 1]));
  });
  const everyCandidate = new Set([...candidatesByResource.values()].flatMap((own) => [...own]));
  return { shares, totals: sharesWithinRanks(brokers, [...everyCandidate], leader) };
}

/**
 * Returns the costs of the flow. A leadership may go only to a broker among the shard's choices, and leaving
 * `nowhere` gains so much that every shard gets a leader.
 */
function promotionCosts(
  cluster: LayoutInput,
  { positions, known, choices, minor }: { positions: Sets; known: Sets; choices: Choices; minor: Minor },
): FlowProblem['costs'] {
  let shard = NONE;
  return {
    select: (s) => (shard = s),
    isCheapest: () => !choices.has(shard),
    at: (b) => {
      if (known.has(shard, b)) return scoreCost(cluster, shard, b, minor);
      return b === positions.broker[shard] ? 0 : Infinity;
    },
    nonReplica: () => Infinity,
    shift: (from, to) => (to === NOWHERE ? Infinity : from === NOWHERE ? -MAJOR.vacant : 0),
    shiftMinor: () => 0,
  };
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
