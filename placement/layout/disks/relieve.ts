// Under `sizeTolerance`: the fullest broker exchanges large copies for small ones, until every broker is within the limit.
// Example: b1 holds 199 and 199 GB, and b2 1 and 1. They exchange one shard each, and end with 200 GB.
import type { Disks } from './disks.ts';
import { Exchanger, type Goal, type Offers } from './exchange.ts';
import { Holdings } from '../rules/holdings.ts';

/** For each copy of a full broker: at how many of the emptiest brokers it looks for a partner, and among how many. */
const SAMPLE = { destinations: 4, partners: 32 };
/** If that finds nothing, the partner may also come from one of the emptiest brokers, or go there. */
const THIRD = { brokers: 8, partners: 12 };
/** A full broker gives up after this many of its copies in a row have found no partner. */
const MOST_MISSES = 64;
const MOST_ROUNDS = 8;
/** A copy of this many times a broker's excess leaves room for a partner of half its size. */
const ENOUGH = 2;

/** @param limit By broker: the most bytes that it should hold. */
export function relieve(disks: Disks, goal: Goal, limit: Float64Array): void {
  const exchanger = new Exchanger(disks, goal);
  const { open } = disks.cluster.brokers;
  const isOver = (b: number): boolean => disks.bytes[b]! > limit[b]!;
  const sizeAt = (position: number): number => disks.sizes[disks.shardOf[position]!]!;
  for (let round = 0, hasGained = true; hasGained && round < MOST_ROUNDS && open.some(isOver); round++) {
    const holdings = new Holdings(disks, disks.freeShards);
    /** By full broker: the copies that it has not tried yet, the largest last. */
    const untried = new Map(
      open.filter(isOver).map((b) => [b, holdings.of(b).sort((x, y) => sizeAt(x) - sizeAt(y))]),
    );
    hasGained = false;
    for (;;) {
      const brokers = disks.byFullness();
      const fullest = brokers.findLast((b) => isOver(b) && untried.has(b));
      if (fullest === undefined) break;
      const emptier = brokers.slice(0, brokers.indexOf(fullest));
      const own = untried.get(fullest)!;
      let hasExchanged = false;
      for (let misses = 0; !hasExchanged && misses < MOST_MISSES && own.length > 0; misses++) {
        // The smallest copy that may well end the excess comes first, and else the largest.
        const enough = ENOUGH * (disks.bytes[fullest]! - limit[fullest]!);
        const tooSmall = own.findLastIndex((position) => sizeAt(position) < enough);
        const position = own.splice(Math.min(tooSmall + 1, own.length - 1), 1)[0]!;
        if (disks.copies.broker[position] !== fullest) continue;
        hasExchanged = [[], emptier.slice(0, THIRD.brokers)].some((thirds) =>
          giveAway(position, emptier, { disks, exchanger, holdings, thirds }),
        );
      }
      if (hasExchanged) hasGained = true;
      else untried.delete(fullest);
    }
  }
}

/** Exchanges the copy with the first of the brokers that has a partner for it. */
function giveAway(
  position: number,
  brokers: readonly number[],
  search: { disks: Disks; exchanger: Exchanger; holdings: Holdings; thirds: readonly number[] },
): boolean {
  const { disks, exchanger, holdings, thirds } = search;
  const from = disks.copies.broker[position]!;
  const s = disks.shardOf[position]!;
  let searches = 0;
  for (const to of brokers) {
    // A broker that the shard's rules or zones rule out asks for no offers, and does not count.
    const sampled: Offers = (offer) => {
      searches++;
      if (thirds.length === 0) holdings.sample(to, s, SAMPLE.partners, (other) => offer(other, from));
      for (const third of thirds) {
        holdings.sample(to, s, THIRD.partners, (other) => offer(other, third));
        holdings.sample(third, s, THIRD.partners, (other) => offer(other, from));
      }
    };
    if (exchanger.exchange(position, to, sampled) > 0) return true;
    if (searches === Math.max(SAMPLE.destinations, thirds.length)) break;
  }
  return false;
}
