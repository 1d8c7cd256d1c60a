// Chooses which shards move and where they go, without making more copies than the counts need. This is a
// local search: it swaps one planned move for another while that evens out the bytes.
// Example: b1 and b2 hold shards of 199, 199, 1 and 1 GB each, and give two shards each to b3 and b4. All
// four brokers end with 200 GB.
import { scoreOf } from '../../model/index.ts';
import { Holdings } from '../rules/holdings.ts';
import type { Disks } from './disks.ts';
import { Exchanger, type Goal, type Offers } from './exchange.ts';

/**
 * The width of the search for each moving copy: the other destinations that it tries, the partner copies that
 * it tries at each destination, and the fullest and emptiest brokers that may act as a third party. The width
 * grows from `least` to `most` as fewer copies move, so a small cluster tries every exchange.
 */
const SAMPLE = {
  least: { destinations: 1, partners: 4, others: 0.4 },
  most: { destinations: 16, partners: 256, others: 6 },
};
/** The number of pairs of moves that one round should try, within the bounds of `SAMPLE`. */
const OFFERS_PER_ROUND = 10_000;
/**
 * Limits the pairs of moves that a whole search tries: `perPosition` for each copy in the cluster, but no
 * fewer than `least`. The limit keeps the running time linear.
 */
const OFFERS = { least: 400_000, perPosition: 2 };
/**
 * The search stops early when a round gains less than this fraction of what all rounds have gained together.
 */
const MIN_GAIN_FRACTION = 0.005;

/**
 * Swaps copies that are planned to move for other copies, as long as that lowers the cost that `goal`
 * defines.
 *
 * @param isPromising - returns false if no exchange that begins with this move can gain anything
 */
export function chooseMovingCopies(
  disks: Disks,
  goal: Goal,
  isPromising: (position: number, to: number) => boolean,
): void {
  const exchanger = new Exchanger(disks, goal);
  const mostOffers = Math.max(OFFERS.least, OFFERS.perPosition * disks.copies.broker.length);
  // Most copies stay where they are, so one index of all copies serves every round.
  const all = new Holdings(disks, disks.freeShards);
  for (let round = 0, gained = 0; exchanger.offers < mostOffers; round++) {
    const shards = disks.freeShards.filter((s) => disks.copies.beyond(s, disks.cluster.copies) > 0);
    const moving = new Holdings(disks, shards);
    const { destinations, partners, others } = sampleFor(shards.length);
    const byFullness = disks.byFullness();
    const emptiest = byFullness.slice(0, others);
    const fullest = byFullness.toReversed().slice(0, others);
    let gain = 0;
    const tryMove = (position: number, to: number): void => {
      const from = disks.copies.broker[position]!;
      const added = disks.copiesAdded(position, to);
      if (added > 0 || (others === 0 && !isPromising(position, to))) return;
      // Moving a shard that stays so far costs a copy. Such a partner is affordable only if the first move
      // saves a copy.
      const holdings = added < 0 ? all : moving;
      const s = disks.shardOf[position]!;
      const offers: Offers = (offer) => {
        const visit = (giver: number, count: number, takers: readonly number[]): void => {
          const offerAll = (other: number): void => takers.forEach((taker) => offer(other, taker));
          holdings.sample(giver, s, count, offerAll);
          holdings.largest(giver, count, offerAll);
        };
        visit(to, partners, [from]);
        for (const giver of others === 0 ? [] : new Set([to, ...fullest]))
          visit(giver, others, [from, ...emptiest]);
      };
      gain += exchanger.exchange(position, to, offers);
    };
    for (const s of shards) {
      for (const to of chooseDestinations(disks, s, { count: destinations, round, emptiest }))
        for (let position = disks.copies.first[s]!; position < disks.copies.end[s]!; position++)
          if (!disks.copies.has(s, to)) tryMove(position, to);
    }
    gained += gain;
    if (gain <= gained * MIN_GAIN_FRACTION) return;
  }
}

function sampleFor(moving: number): typeof SAMPLE.least {
  const { least, most } = SAMPLE;
  const times = Math.max(1, Math.sqrt(OFFERS_PER_ROUND / (moving * least.destinations * least.partners)));
  const count = (key: keyof typeof least): number => Math.min(most[key], Math.floor(least[key] * times));
  return { destinations: count('destinations'), partners: count('partners'), others: count('others') };
}

/**
 * Returns the brokers to try for one of the shard's copies: the brokers that the shard is planned to leave,
 * and a sample of other brokers.
 */
function chooseDestinations(
  { cluster, copies }: Disks,
  s: number,
  { count, round, emptiest }: { count: number; round: number; emptiest: readonly number[] },
): number[] {
  const { open } = cluster.pool(s);
  const leaving = cluster.copies.of(s).filter((b) => !copies.has(s, b));
  if (count >= open.length) return [...new Set([...leaving, ...open])];
  for (let i = 0; i < count; i++) leaving.push(open[scoreOf(s * count + i, round << 24) % open.length]!);
  return leaving.concat(emptiest);
}
