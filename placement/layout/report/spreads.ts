// A spread is the highest count minus the lowest, among brokers that are compared with each other.
import { entryOf } from '../../model/index.ts';
import type { BrokerTable } from '../input/brokers.ts';

/** Returns the spread among the given brokers. */
export function spreadOf(counts: Int32Array, among: readonly number[]): number {
  let least = Infinity;
  let most = 0;
  for (const b of among) {
    least = Math.min(least, counts[b]!);
    most = Math.max(most, counts[b]!);
  }
  return Math.max(0, most - least);
}

/** Sorts brokers into peers: those that may lead, or may hold, the same resources. */
export class Peers {
  readonly #role: 'leading' | 'open';
  /** The set of peers that each broker is in. The brokers of no pool are in set 0. */
  readonly #setOf: Int32Array;
  #sets = 0;

  constructor(brokers: BrokerTable, role: 'leading' | 'open') {
    this.#role = role;
    this.#setOf = brokers.counts();
  }

  /** Splits each set into the brokers that are in this pool and those that are not. */
  add(pool: BrokerTable): void {
    const split = new Map<number, number>();
    for (const own of pool[this.#role]) {
      const b = pool.inWhole[own]!;
      this.#setOf[b] = entryOf(split, this.#setOf[b]!, () => ++this.#sets);
    }
  }

  /** Returns the widest spread among any peers. */
  spread(counts: Int32Array): number {
    const sets = new Map<number, number[]>();
    this.#setOf.forEach((set, b) => set > 0 && entryOf(sets, set, () => []).push(b));
    return sets.values().reduce((widest, among) => Math.max(widest, spreadOf(counts, among)), 0);
  }
}

/** The spread among some brokers, of which only those with a count above 0 need to be added. */
export class SparseSpread {
  #unseen: number;
  #least = Infinity;
  #most = 0;

  constructor(brokers: number) {
    this.#unseen = brokers;
  }

  add(count: number): void {
    this.#unseen--;
    this.#least = Math.min(this.#least, count);
    this.#most = Math.max(this.#most, count);
  }

  get value(): number {
    return Math.max(0, this.#most - (this.#unseen > 0 ? 0 : this.#least));
  }
}
