// An exchange moves one copy, and then a second copy to restore the counts. This file finds the best second
// move for a given first move.
// Example: the layout copies a shard of 1 GB from b1 to b3. The first move takes that back. The second moves
// another of b1's shards to b3, ideally a shard that halves the difference between the two disks.
import { NONE } from '../input/sets.ts';
import type { Disks } from './disks.ts';

/**
 * The function that exchanges minimise: a cost for the bytes on each broker, plus a price for each byte that
 * is copied.
 */
export interface Goal {
  cost(b: number, bytes: number): number;
  readonly perByteCopied: number;
  /** An exchange is made only if it lowers the cost by more than this. */
  readonly leastGain: number;
  /** How many copies, bytes and hand-overs all exchanges together may add to the layout. */
  readonly most: { readonly copies: number; readonly bytes: number; readonly handOvers: number };
  /**
   * If true, an exchange need not find leaders for the moved shards, because the caller chooses the leaders
   * afterwards.
   */
  readonly ignoresLeaders?: boolean;
}

/** Calls `offer` with each candidate for the second move of an exchange. */
export type Offers = (offer: (position: number, to: number) => void) => void;

export class Exchanger {
  /** How many second moves have been tried so far. */
  offers = 0;
  readonly #disks: Disks;
  readonly #goal: Goal;
  /** The first move of the current exchange, and its gain. The move is already applied to the disks. */
  readonly #first = { position: NONE, to: NONE, gain: 0 };
  /**
   * The best second move so far, and the gain of both moves together. `position` is NONE if the first move is
   * best alone.
   */
  readonly #best = { position: NONE, to: NONE, gain: 0 };

  constructor(disks: Disks, goal: Goal) {
    this.#disks = disks;
    this.#goal = goal;
  }

  /** Makes the best exchange that begins with this move. Returns its gain, or 0 if there is none. */
  exchange(position: number, to: number, offers: Offers): number {
    const disks = this.#disks;
    if (!disks.mayMove(position, to)) return 0;
    const from = disks.copies.broker[position]!;
    const { zoneViolations, zonesLost } = disks.change;
    const first = this.#first;
    const best = this.#best;
    first.position = position;
    first.to = to;
    first.gain = this.#computeGain(position, to);
    best.gain = this.#goal.leastGain;
    disks.move(position, to);
    if (disks.change.zoneViolations <= zoneViolations && disks.change.zonesLost <= zonesLost) {
      if (first.gain > best.gain && this.#isAllowed(NONE, NONE)) this.#note(NONE, NONE, first.gain);
      offers(this.#consider);
    }
    if (best.gain === this.#goal.leastGain) {
      disks.move(position, from);
      return 0;
    }
    if (best.position !== NONE) disks.move(best.position, best.to);
    this.#findLeaders(best.position, best.to, { keeps: true });
    return best.gain;
  }

  readonly #consider = (position: number, to: number): void => {
    const disks = this.#disks;
    const from = disks.copies.broker[position]!;
    this.offers++;
    if (from === to || position === this.#first.position) return;
    // If the first move has unbalanced its resource, only a shard of the same resource can restore that
    // balance.
    const { resourceOf } = disks.cluster.shards;
    const isOfOther =
      resourceOf[disks.shardOf[position]!] !== resourceOf[disks.shardOf[this.#first.position]!];
    if (isOfOther && disks.change.copiesPerResource > 0) return;
    const gain = this.#first.gain + this.#computeGain(position, to);
    if (!(gain > this.#best.gain) || !disks.mayMove(position, to)) return;
    if (disks.change.copies + disks.copiesAdded(position, to) > this.#goal.most.copies) return;
    disks.move(position, to);
    if (this.#isAllowed(position, to)) this.#note(position, to, gain);
    disks.move(position, from);
  };

  #note(position: number, to: number, gain: number): void {
    this.#best.position = position;
    this.#best.to = to;
    this.#best.gain = gain;
  }

  #computeGain(position: number, to: number): number {
    const disks = this.#disks;
    const goal = this.#goal;
    const { bytes } = disks;
    const from = disks.copies.broker[position]!;
    const size = disks.sizes[disks.shardOf[position]!]!;
    const before = goal.cost(from, bytes[from]!) + goal.cost(to, bytes[to]!);
    const after = goal.cost(from, bytes[from]! - size) + goal.cost(to, bytes[to]! + size);
    const price = goal.perByteCopied === 0 ? 0 : goal.perByteCopied * size * disks.copiesAdded(position, to);
    return before - after - price;
  }

  /**
   * Returns whether the two moves, which are already applied, keep the budget, the counts, the zones and the
   * caps.
   */
  #isAllowed(second: number, to: number): boolean {
    const disks = this.#disks;
    const { most } = this.#goal;
    return (
      disks.change.copies <= most.copies &&
      disks.change.bytes <= most.bytes &&
      disks.keepsCopyParts() &&
      disks.fits(this.#first.to) &&
      (second === NONE || disks.fits(to)) &&
      this.#findLeaders(second, to, { keeps: false })
    );
  }

  /**
   * Looks for leaders among the new copies of the two shards that keep the leaderships as balanced as before.
   * A leadership may stay, return to the current leader, or go to the copy that has moved. With `keeps`, the
   * leaders that are found are applied.
   */
  #findLeaders(second: number, to: number, { keeps }: { keeps: boolean }): boolean {
    const disks = this.#disks;
    const { change, leader, cluster } = disks;
    const s = disks.shardOf[this.#first.position]!;
    const t = second === NONE ? s : disks.shardOf[second]!;
    const ofS = leader[s]!;
    const ofT = leader[t]!;
    if (this.#goal.ignoresLeaders === true || (disks.copies.has(s, ofS) && disks.copies.has(t, ofT)))
      return true;
    for (const a of [ofS, cluster.leader[s]!, this.#first.to]) {
      if (!disks.mayLead(s, a, ofS)) continue;
      for (const b of t === s ? [a] : [ofT, cluster.leader[t]!, to]) {
        if (!disks.mayLead(t, b, ofT)) continue;
        disks.lead(s, a);
        disks.lead(t, b);
        const isBalanced = change.leadersPerResource <= 0 && change.leaderTotals <= 0;
        const isFound = isBalanced && change.handOvers <= this.#goal.most.handOvers;
        if (isFound && keeps) return true;
        disks.lead(t, ofT);
        disks.lead(s, ofS);
        if (isFound) return true;
      }
    }
    return false;
  }
}
