// Spreads the load of a failed broker over all others, without changing any count or zone.
// Example: new shards on b1+b2, b1+b2, b3+b4 and b3+b4 exchange followers, and end on b1+b2, b1+b4, b3+b2 and b3+b4.
import { scoreOf } from '../../model/index.ts';
import type { LayoutInput } from '../input/input.ts';
import type { Places } from './objective.ts';
import type { Sets } from '../input/sets.ts';
import type { Targets } from './targets.ts';
import { Spread } from './zones.ts';

/** Exchanges to try. Beyond these limits the counts are large or sparse, and hashing spreads them well enough. */
const MOST = { triesPerShard: 200, tries: 40_000, brokers: 256 };

/** Exchanges followers between new shards of a resource, in `copies`. */
export function evenPairs(cluster: LayoutInput, targets: Targets, { leader, copies }: Places): void {
  const { shards, brokers } = cluster;
  if (brokers.nowhere > MOST.brokers) return;
  const fresh = targets.classless.filter((s) => cluster.isPlacedNow(s) && copies.size(s) > 1);
  if (fresh.length < 2) return;
  leader.forEach((b, s) => copies.putFirst(s, b));
  const pairs = new Pairs(copies, brokers.nowhere + 1);
  const spread = new Spread(cluster);
  const zoneCost = (s: number): number =>
    spread.read(copies, s).doubled +
    copies.size(s) * spread.violations(targets.zones[shards.resourceOf[s]!]!);
  for (let i = 0; i < Math.min(MOST.tries, MOST.triesPerShard * fresh.length); i++) {
    const s = fresh[i % fresh.length]!;
    const t = shards.first[shards.resourceOf[s]!]! + (scoreOf(3 * i, 0) % shards.resource(s).shards);
    if (!cluster.isPlacedNow(t)) continue;
    const x = copies.first[s]! + 1 + (scoreOf(3 * i + 1, 0) % (copies.size(s) - 1));
    const y = copies.first[t]! + 1 + (scoreOf(3 * i + 2, 0) % (copies.size(t) - 1));
    const a = copies.broker[x]!;
    const b = copies.broker[y]!;
    if (copies.has(s, b) || copies.has(t, a)) continue;
    const zones = zoneCost(s) + zoneCost(t);
    if (pairs.put(s, x, b) + pairs.put(t, y, a) <= 0 && zoneCost(s) + zoneCost(t) === zones) continue;
    pairs.put(s, x, a);
    pairs.put(t, y, b);
  }
}

/** Counts the shards that two brokers share, and those in which one follows the other. A leader has the first position. */
class Pairs {
  readonly #sets: Sets;
  readonly #width: number;
  readonly #shared: Int32Array;
  readonly #follows: Int32Array;

  constructor(sets: Sets, width: number) {
    this.#sets = sets;
    this.#width = width;
    this.#shared = new Int32Array(width * width);
    this.#follows = new Int32Array(width * width);
    sets.end.forEach((end, s) => {
      for (let position = sets.first[s]! + 1; position < end; position++)
        this.#count(s, position, position, 1);
    });
  }

  /** Gives a follower's position to a broker. Returns the change in the sum of all squared counts. */
  put(s: number, position: number, b: number): number {
    const change = this.#count(s, position, this.#sets.end[s]!, -1);
    this.#sets.broker[position] = b;
    return change + this.#count(s, position, this.#sets.end[s]!, 1);
  }

  #count(s: number, position: number, end: number, by: 1 | -1): number {
    const { broker, first } = this.#sets;
    const b = broker[position]!;
    let change = 2 * by * (this.#follows[broker[first[s]!]! * this.#width + b]! += by) - 1;
    for (let other = first[s]!; other < end; other++) {
      const pair = Math.min(b, broker[other]!) * this.#width + Math.max(b, broker[other]!);
      if (other !== position) change += 2 * by * (this.#shared[pair]! += by) - 1;
    }
    return change;
  }
}
