// Chooses which shards move and where to, without making more copies than the counts need.
// Example: b1 and b2 hold 199, 199, 1 and 1 GB each, and give two shards each to b3 and b4. All end with 200 GB.
import { scoreOf } from '../../model/index.ts';
import type { Disks } from './disks.ts';
import { Exchanger, type Goal, type Offers } from './exchange.ts';
import { Holdings } from '../rules/holdings.ts';

/** A cluster with at most this many positions times brokers tries every second move, not a sample. */
const MOST_FOR_ALL_MOVES = 600;
/** For each moving copy: how many other destinations it tries, and how many partners at each. */
const SAMPLE = { least: { destinations: 1, partners: 5 }, most: { destinations: 16, partners: 256 } };
/** The pairs of moves that a round looks at, as far as `SAMPLE` allows. */
const OFFERS_PER_ROUND = 10_000;
/** A search looks at this many pairs of moves for each position, or at `least`. So its time is linear. */
const OFFERS = { least: 120_000, perPosition: 2 };
/** It ends sooner with a round that gains less than this part of what all have gained. */
const LEAST_PART = 0.005;

export function triesAllMoves({ copies, cluster }: Disks): boolean {
  return !cluster.asLarge && copies.broker.length * cluster.brokers.open.length <= MOST_FOR_ALL_MOVES;
}

/** Offers every move of every copy. */
export function allMoves({ copies, cluster, freeShards }: Disks): Offers {
  return (offer) => {
    for (const s of freeShards) {
      for (let position = copies.first[s]!; position < copies.end[s]!; position++)
        for (const b of cluster.brokers.open) offer(position, b);
    }
  };
}

/**
 * Exchanges the copies that move for others, while that lowers the goal.
 *
 * @param isWorthALook Whether an exchange that begins with this move may gain something.
 */
export function chooseMovingCopies(
  disks: Disks,
  goal: Goal,
  isWorthALook: (position: number, to: number) => boolean,
): void {
  const exchanger = new Exchanger(disks, goal);
  const isExact = triesAllMoves(disks);
  const mostOffers = Math.max(OFFERS.least, OFFERS.perPosition * disks.copies.broker.length);
  // Most copies stay where they are, so one list of them serves all rounds.
  const all = new Holdings(disks, disks.freeShards);
  for (let round = 0, gained = 0; exchanger.offers < mostOffers; round++) {
    const shards = disks.freeShards.filter((s) => disks.copies.beyond(s, disks.cluster.copies) > 0);
    const moving = new Holdings(disks, shards);
    const { destinations, partners } = sampleFor(shards.length);
    let gain = 0;
    const tryMove = (position: number, to: number): void => {
      const from = disks.copies.broker[position]!;
      const added = disks.copiesAdded(position, to);
      if (added > 0 || !(isExact || isWorthALook(position, to))) return;
      // Only a move that saves a copy can pay for that of a shard which stays so far.
      const sampled: Offers = (offer) =>
        (added < 0 ? all : moving).sample(to, disks.shardOf[position]!, partners, (other) =>
          offer(other, from),
        );
      gain += exchanger.exchange(position, to, isExact ? allMoves(disks) : sampled);
    };
    for (const s of shards) {
      for (const to of destinationsOf(disks, s, { count: isExact ? Infinity : destinations, round }))
        for (let position = disks.copies.first[s]!; position < disks.copies.end[s]!; position++)
          if (!disks.copies.has(s, to)) tryMove(position, to);
    }
    gained += gain;
    if (gain <= (isExact ? 0 : gained * LEAST_PART)) return;
  }
}

function sampleFor(moving: number): typeof SAMPLE.least {
  const { least, most } = SAMPLE;
  const times = Math.max(1, Math.sqrt(OFFERS_PER_ROUND / (moving * least.destinations * least.partners)));
  return {
    destinations: Math.min(most.destinations, Math.floor(least.destinations * times)),
    partners: Math.min(most.partners, Math.floor(least.partners * times)),
  };
}

/** The brokers that the shard is to leave, and some others. */
function destinationsOf(
  { cluster, copies }: Disks,
  s: number,
  { count, round }: { count: number; round: number },
): number[] {
  const { open } = cluster.pool(s);
  const leaving = cluster.copies.of(s).filter((b) => !copies.has(s, b));
  if (count >= open.length) return [...new Set([...leaving, ...open])];
  for (let i = 0; i < count; i++) leaving.push(open[scoreOf(s * count + i, round << 24) % open.length]!);
  return leaving;
}
