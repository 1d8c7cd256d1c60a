import type { Network } from './network.ts';
import { CostTable } from './problem.ts';

/** A priority queue of brokers, ordered by what it costs each broker to give a position, or to take one. */
export class Ranking extends CostTable {
  /**
   * The brokers, the cheapest first. Among equals the fullest broker gives first and the emptiest takes
   * first, which leaves less work for balancing the totals.
   */
  queue: number[] = [];
  readonly #total: Int32Array;
  readonly #share: Float64Array;
  readonly #sign: number;

  constructor({ width, total, problem }: Network, role: 'give' | 'take') {
    super(width);
    this.#total = total;
    this.#share = problem.totals.exact;
    this.#sign = role === 'take' ? 1 : -1;
  }

  /** Returns the broker that ranks first. The list must not be empty. */
  best(brokers: readonly number[]): number {
    let best = brokers[0]!;
    for (let i = 1; i < brokers.length; i++) if (this.#order(brokers[i]!, best) < 0) best = brokers[i]!;
    return best;
  }

  fill(brokers: number[]): void {
    this.queue = brokers.sort((a, b) => this.#order(a, b));
  }

  /** Counts the brokers of the queue that pass a test, which must hold for the first ones and for no others. */
  countFirst(passes: (b: number) => boolean): number {
    let low = 0;
    for (let high = this.queue.length; low < high;) {
      const middle = (low + high) >> 1;
      if (passes(this.queue[middle]!)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Moves a broker back in the queue. Call it when the broker's cost has risen. */
  requeue(b: number): void {
    const { queue } = this;
    const from = queue.indexOf(b);
    if (from < 0) return;
    let low = from;
    for (let high = queue.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1;
      if (this.#order(queue[middle]!, b) < 0) low = middle;
      else high = middle - 1;
    }
    for (let i = from; i < low; i++) queue[i] = queue[i + 1]!;
    queue[low] = b;
  }

  #order(a: number, b: number): number {
    return (
      this.compare(a, this.major[b]!, this.minor[b]!) ||
      this.#sign * (this.#total[a]! - this.#share[a]! - (this.#total[b]! - this.#share[b]!)) ||
      a - b
    );
  }
}
