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
export function chooseMovingCopies(disks: Disks, goal: Goal, isPromising: MoveTest): void {
  const exchanger = new Exchanger(disks, goal);
  const mostOffers = Math.max(OFFERS.least, OFFERS.perPosition * disks.copies.broker.length);
  // Most copies stay where they are, so one index of all copies serves every round.
  const search: Search = { disks, exchanger, isPromising, all: new Holdings(disks, disks.freeShards) };
  let gainSoFar = 0;
  for (let number = 0; exchanger.offers < mostOffers; number++) {
    const gain = searchRound(search, beginRound(disks, number));
    gainSoFar += gain;
    if (gain <= gainSoFar * MIN_GAIN_FRACTION) return;
  }
}

/** A test of the move that takes the copy at a position to a broker. */
type MoveTest = (position: number, to: number) => boolean;

/** What all rounds of a search share. */
interface Search {
  readonly disks: Disks;
  readonly exchanger: Exchanger;
  readonly isPromising: MoveTest;
  /** The copies of all shards that may move, by broker. */
  readonly all: Holdings;
}

/** What one round knows of the layout at its beginning. */
interface Round {
  readonly number: number;
  /** The shards that are planned to get a new copy. */
  readonly shards: readonly number[];
  /** The copies of those shards, by broker. */
  readonly moving: Holdings;
  readonly sample: typeof SAMPLE.least;
  readonly emptiest: readonly number[];
  readonly fullest: readonly number[];
}

function beginRound(disks: Disks, number: number): Round {
  const shards = disks.freeShards.filter((s) => disks.copies.beyond(s, disks.cluster.copies) > 0);
  const sample = sampleFor(shards.length);
  const byFullness = disks.byFullness();
  return {
    number,
    shards,
    moving: new Holdings(disks, shards),
    sample,
    emptiest: byFullness.slice(0, sample.others),
    fullest: byFullness.toReversed().slice(0, sample.others),
  };
}

/** Tries some other destinations for each copy of each moving shard. Returns what the exchanges have gained. */
function searchRound(search: Search, round: Round): number {
  const { disks } = search;
  const { copies } = disks;
  let gain = 0;
  for (const s of round.shards) {
    for (const to of chooseDestinations(disks, s, round))
      for (let position = copies.first[s]!; position < copies.end[s]!; position++)
        if (!copies.has(s, to)) gain += tryMove(search, round, position, to);
  }
  return gain;
}

/**
 * Looks for a partner copy whose move makes up for the move of the copy at `position` to broker `to`, and
 * carries the best such pair out. Returns the gain, which is 0 if no pair helps.
 */
function tryMove(search: Search, round: Round, position: number, to: number): number {
  const { disks } = search;
  const { partners, others } = round.sample;
  const added = disks.copiesAdded(position, to);
  if (added > 0 || (others === 0 && !search.isPromising(position, to))) return 0;
  // Moving a shard that stays so far costs a copy. Such a partner is affordable only if the first move
  // saves a copy.
  const holdings = added < 0 ? search.all : round.moving;
  const s = disks.shardOf[position]!;
  const from = disks.copies.broker[position]!;
  const offers: Offers = (offer) => {
    const offerCopies = (giver: number, count: number, takers: readonly number[]): void => {
      const offerToTakers = (partner: number): void => takers.forEach((taker) => offer(partner, taker));
      holdings.sample(giver, s, count, offerToTakers);
      holdings.largest(giver, count, offerToTakers);
    };
    // The usual partner goes the opposite way. In a wide search, the fullest and emptiest brokers take part too.
    offerCopies(to, partners, [from]);
    if (others === 0) return;
    for (const giver of new Set([to, ...round.fullest]))
      offerCopies(giver, others, [from, ...round.emptiest]);
  };
  return search.exchanger.exchange(position, to, offers);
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
  { number: round, sample, emptiest }: Round,
): number[] {
  const count = sample.destinations;
  const { open } = cluster.pool(s);
  const leaving = cluster.copies.of(s).filter((b) => !copies.has(s, b));
  if (count >= open.length) return [...new Set([...leaving, ...open])];
  for (let i = 0; i < count; i++) leaving.push(open[scoreOf(s * count + i, round << 24) % open.length]!);
  return leaving.concat(emptiest);
}
