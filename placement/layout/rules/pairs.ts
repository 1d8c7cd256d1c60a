// Spreads the shards of each broker over all other brokers (declustering). If two brokers share most of their
// shards, the failure of one puts all its load on the other. Random exchanges of followers undo such ties,
// and change no count, zone or leader.
// Example: new shards on b1+b2, b1+b2, b3+b4 and b3+b4 exchange followers, and end on b1+b2, b1+b4, b3+b2 and
// b3+b4.
import { scoreOf } from '../../model/index.ts';
import type { LayoutInput } from '../input/input.ts';
import type { Places } from '../input/sets.ts';
import { withOtherCopies, type Stage } from '../stage.ts';
import { touchedShards } from './classes.ts';
import { Exchanges } from './exchanges.ts';
import { Holdings } from './holdings.ts';
import { countNewCopies } from './objective.ts';
import type { Targets } from './targets.ts';
import { defersBalance } from './whole-sets.ts';
import { Spread } from './zones.ts';

/**
 * Limits on the exchanges that are tried. Beyond these limits the counts of shared shards are large or
 * sparse, and hashing spreads them well enough.
 */
const MOST = {
  triesPerShard: 200,
  tries: 40_000,
  brokers: 256,
  rounds: 6,
  shardsPerRound: 4_000,
  partners: 12,
};
/**
 * Two brokers are *tied* if they share more shards than an even spread gives, by more than the fraction
 * `part` of the first broker's shards plus `shards`.
 */
const TIED = { part: 0.04, shards: 2 };
/** The search stops when a round makes less than this fraction of all exchanges so far. */
const LEAST_PART = 0.2;

/**
 * Exchanges followers between the new shards of a resource, to spread the pairs of brokers. It changes
 * `places.copies` in place.
 */
export function spreadNewShards(cluster: LayoutInput, targets: Targets, places: Places): void {
  const { shards, brokers } = cluster;
  const { leader, copies } = places;
  if (brokers.nowhere > MOST.brokers) return;
  const fresh = targets.classless.filter((s) => cluster.isPlacedNow(s) && copies.size(s) > 1);
  if (fresh.length < 2) return;
  for (const s of fresh) copies.putFirst(s, leader[s]!);
  const pairs = new Pairs(cluster, places);
  const spread = new Spread(cluster);
  const zoneCost = (s: number): number =>
    spread.read(copies, s).doubled +
    copies.size(s) * spread.violations(targets.zones[shards.resourceOf[s]!]!);
  const crowding = (s: number): number => spread.read(copies, s).crowding;
  const put = (s: number, position: number, b: number): number => {
    const change = pairs.move(s, position, copies.broker[position]!, b);
    copies.broker[position] = b;
    return change;
  };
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
    const crowded = crowding(s) + crowding(t);
    const isSpread = put(s, x, b) + put(t, y, a) <= 0;
    if (isSpread && zoneCost(s) + zoneCost(t) === zones && crowding(s) + crowding(t) <= crowded) continue;
    put(s, x, a);
    put(t, y, b);
  }
}

/**
 * A stage that keeps the layout's new copies from giving two brokers too many shards in common. It copies other
 * shards instead, or sends the copies to other brokers.
 */
export const evenPairs: Stage = (cluster, targets, given) => {
  const { brokers, copies: today } = cluster;
  if (brokers.nowhere > MOST.brokers || given.places.copies === today || defersBalance(cluster)) return given;
  const copiedIn = (places: Places): number[] =>
    touchedShards(cluster, targets, places).filter(
      (s) => places.copies.size(s) > 1 && countNewCopies(cluster, places.copies, s) > 0,
    );
  if (copiedIn(given.places).length === 0 || !new Pairs(cluster, given.places).hasTies()) return given;
  const draft = new Exchanges(cluster, targets, given.places);
  const pairs = new Pairs(cluster, draft);
  const { copies, leader } = draft;
  let exchanged = 0;
  for (let round = 0; round < MOST.rounds && pairs.hasTies(); round++) {
    const before = exchanged;
    const copied = copiedIn(draft);
    const all = new Holdings(draft, draft.freeShards);
    const moving = new Holdings(draft, copied);
    for (const s of copied.filter((each) => scoreOf(each, round) % copied.length < MOST.shardsPerRound)) {
      for (let position = copies.first[s]!; position < copies.end[s]!; position++) {
        const a = copies.broker[position]!;
        if (a === leader[s] || today.has(s, a)) continue;
        const { open } = cluster.pool(s);
        const others = [0, 1, 2].map((i) => open[scoreOf(position, 3 * round + i) % open.length]!);
        for (const b of [...today.of(s), ...others].filter((each) => draft.mayMove(position, each))) {
          (today.has(s, b) ? all : moving).sample(b, s, MOST.partners, (other) => {
            const areInPlace = copies.broker[position] === a && copies.broker[other] === b;
            if (areInPlace && tryExchange(draft, pairs, position, other)) exchanged++;
          });
        }
      }
    }
    if (exchanged - before <= exchanged * LEAST_PART) break;
  }
  return exchanged === 0 ? given : withOtherCopies(given, { leader, copies });
};

/**
 * Exchanges the brokers of two positions, if that spreads the pairs and makes nothing else worse. Returns
 * whether it did. Most exchanges fail, so every check that needs no move comes first.
 */
function tryExchange(draft: Exchanges, pairs: Pairs, position: number, other: number): boolean {
  const { cluster, copies, leader, shardOf, change } = draft;
  const s = shardOf[position]!;
  const t = shardOf[other]!;
  const a = copies.broker[position]!;
  const b = copies.broker[other]!;
  if (leader[t] === b || draft.copiesAdded(position, b) + draft.copiesAdded(other, a) > 0) return false;
  // Within one resource, the second move restores the counts that the first has changed.
  if (cluster.shards.resourceOf[s] !== cluster.shards.resourceOf[t]) {
    const imbalance = draft.imbalanceAdded(position, b) + draft.imbalanceAdded(other, a);
    if (change.copiesPerResource + imbalance > 0) return false;
  }
  if (!draft.mayMove(position, b) || !draft.mayMove(other, a)) return false;
  if (pairs.changeOfExchange(s, t, a, b) >= 0) return false;
  draft.move(position, b);
  draft.move(other, a);
  if (change.copies <= 0 && draft.keepsCopyParts() && draft.fits(a) && draft.fits(b)) {
    pairs.move(s, position, a, b);
    pairs.move(t, other, b, a);
    return true;
  }
  draft.move(other, b);
  draft.move(position, a);
  return false;
}

/**
 * Counts, for each pair of brokers, the shards that both have a copy of, and the shards that one leads and
 * the other follows.
 */
class Pairs {
  readonly #cluster: LayoutInput;
  readonly #places: Places;
  readonly #width: number;
  /** The shards that each pair of brokers shares, as a symmetric matrix. */
  readonly #shared: Int32Array;
  /** The shards for each pair of a leader and a follower, as a matrix with a row for each leader. */
  readonly #follows: Int32Array;
  /**
   * What an even spread would be. Each broker `a` would share `rate[a]` shards with another broker for each
   * copy that the other broker has.
   */
  #even: { readonly held: Int32Array; readonly rate: Float64Array } | undefined;

  constructor(cluster: LayoutInput, places: Places) {
    const { first, end, broker } = places.copies;
    const width = (this.#width = cluster.brokers.nowhere + 1);
    const shared = (this.#shared = new Int32Array(width * width));
    const follows = (this.#follows = new Int32Array(width * width));
    this.#cluster = cluster;
    this.#places = places;
    for (let s = 0; s < end.length; s++) {
      for (let position = first[s]!; position < end[s]!; position++) {
        const row = broker[position]! * width;
        const counts = broker[position] === places.leader[s] ? follows : null;
        for (let other = first[s]!; other < end[s]!; other++) {
          if (other === position) continue;
          shared[row + broker[other]!]!++;
          if (counts !== null) counts[row + broker[other]!]!++;
        }
      }
    }
  }

  /**
   * Updates the counts for the move of a follower's position from one broker to another. Returns the change in
   * the sum of all squared counts.
   */
  move(s: number, position: number, from: number, to: number): number {
    return this.#count(s, position, from, -1) + this.#count(s, position, to, 1);
  }

  /**
   * Returns how the sum of all squared counts would change if shard `s` gave its follower `a` to shard `t`, in
   * exchange for the follower `b`. Neither shard may have both brokers.
   */
  changeOfExchange(s: number, t: number, a: number, b: number): number {
    return this.#changeOfHalf(s, t, a, b) + this.#changeOfHalf(t, s, b, a);
  }

  /**
   * Returns the part of an exchange in which `s` replaces `from` by `to`. With a broker that `other` has too,
   * the two halves cancel out.
   */
  #changeOfHalf(s: number, other: number, from: number, to: number): number {
    const { copies, leader } = this.#places;
    let change = leader[s] === leader[other] ? 0 : this.#changeInRow(this.#follows, leader[s]!, from, to);
    for (let position = copies.first[s]!; position < copies.end[s]!; position++) {
      const b = copies.broker[position]!;
      if (b !== from && !copies.has(other, b)) change += this.#changeInRow(this.#shared, b, from, to);
    }
    return change;
  }

  /** Returns how the sum of squares changes if the count of `b` and `from` falls by one, and that of `b` and `to` rises. */
  #changeInRow(counts: Int32Array, b: number, from: number, to: number): number {
    return 2 * (counts[b * this.#width + to]! - counts[b * this.#width + from]! + 1);
  }

  hasTies(): boolean {
    const { open } = this.#cluster.brokers;
    const { held, rate } = (this.#even ??= this.#evenSpread());
    const isTied = (a: number, b: number): boolean =>
      this.#shared[a * this.#width + b]! > rate[a]! * held[b]! + TIED.part * held[a]! + TIED.shards;
    return open.some((a) => open.some((b) => isTied(a, b)));
  }

  /**
   * Computes the even spread, in which a broker shares its shards with the brokers of the other zones in
   * proportion to their copies.
   */
  #evenSpread(): { held: Int32Array; rate: Float64Array } {
    const { brokers } = this.#cluster;
    const held = this.#places.copies.tally(brokers.counts());
    const rate = Float64Array.from(held, (_, a) => {
      const apart = brokers.open.filter((b) => brokers.zone[b] !== brokers.zone[a]);
      const others = apart.length > 0 ? apart : brokers.open.filter((b) => b !== a);
      const sum = (of: (b: number) => number): number => others.reduce((all, b) => all + of(b), 0);
      return sum((b) => this.#shared[a * this.#width + b]!) / sum((b) => held[b]!) || 0;
    });
    return { held, rate };
  }

  #count(s: number, position: number, b: number, by: 1 | -1): number {
    const { broker, first, end } = this.#places.copies;
    let change = 2 * by * (this.#follows[this.#places.leader[s]! * this.#width + b]! += by) - 1;
    for (let other = first[s]!; other < end[s]!; other++) {
      if (other === position) continue;
      this.#shared[broker[other]! * this.#width + b]! += by;
      change += 2 * by * (this.#shared[b * this.#width + broker[other]!]! += by) - 1;
    }
    return change;
  }
}
