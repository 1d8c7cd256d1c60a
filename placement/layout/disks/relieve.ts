// Enforces the policy's `sizeTolerance`: the fullest broker exchanges large copies for small copies, until
// every broker is within the limit.
// Example: b1 holds 199 and 199 GB, and b2 holds 1 and 1 GB. They exchange one shard each, and both end with
// 200 GB.
import type { Disks } from './disks.ts';
import { Exchanger, type Goal, type Offers } from './exchange.ts';
import { Holdings } from '../rules/holdings.ts';

/**
 * For each copy on a full broker, the search visits `destinations` of the emptiest brokers, and tries
 * `partners` copies on each.
 */
const SAMPLE = { destinations: 4, partners: 32 };
/**
 * If no direct exchange works, the search tries a triangle through one of the emptiest `brokers`, with
 * `partners` copies on each.
 */
const THIRD = { brokers: 8, partners: 12 };
/** The search gives up on a full broker after this many of its copies in a row have found no partner. */
const MOST_MISSES = 64;
const MOST_ROUNDS = 8;
/**
 * The search prefers a copy of this many times the broker's excess bytes, because a partner of half that size
 * then still ends the excess.
 */
const ENOUGH = 2;

/**
 * Exchanges copies until no broker is above its limit, or no exchange helps.
 *
 * @param limit - the most bytes that each broker should hold
 */
export function relieve(disks: Disks, goal: Goal, limit: Float64Array): void {
  const exchanger = new Exchanger(disks, goal);
  const { open } = disks.cluster.brokers;
  const isOver = (b: number): boolean => disks.bytes[b]! > limit[b]!;
  const sizeAt = (position: number): number => disks.sizes[disks.shardOf[position]!]!;
  for (let round = 0, hasGained = true; hasGained && round < MOST_ROUNDS && open.some(isOver); round++) {
    const holdings = new Holdings(disks, disks.freeShards);
    /** For each full broker, the copies that have not been tried yet, the largest last. */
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
        // Try the smallest copy that is likely to end the excess. If every copy is too small for that, try
        // the largest.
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

/**
 * Exchanges the copy with the first of `brokers` that has a suitable partner copy. Returns whether an
 * exchange was made.
 */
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
    // The exchanger does not call this for a broker that the shard's rules or zones exclude, so such a broker
    // does not count as a search.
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
