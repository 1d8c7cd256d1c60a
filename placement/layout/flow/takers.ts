import { PotentialTable, type Bounds } from './bounds.ts';
import type { Potentials } from './potentials.ts';
import { isFree, type FlowProblem } from './problem.ts';

/**
 * The brokers at which a path may end. When one broker joins a hundred, few positions have a tight arc to that
 * broker. This class rules the others out by their bounds, without reading their costs.
 */
export class Takers {
  readonly #problem: FlowProblem;
  readonly #bounds: Bounds;
  readonly #all: PotentialTable;
  /** The potentials of all brokers, with upper bounds that cover only the takers. */
  readonly #table: PotentialTable;
  readonly #isTaker: Uint8Array;

  constructor(problem: FlowProblem, { bounds, broker }: Potentials) {
    this.#problem = problem;
    this.#bounds = bounds;
    this.#all = broker;
    this.#table = new PotentialTable(problem);
    this.#isTaker = new Uint8Array(problem.groupOf.length);
  }

  /** Names the takers, and reads the brokers' present potentials. */
  set(takers: readonly number[]): void {
    const { groups, groupOf } = this.#problem;
    const byGroup = Array.from(groups, (): number[] => []);
    this.#isTaker.fill(0);
    for (const b of takers) {
      this.#isTaker[b] = 1;
      byGroup[groupOf[b]!]!.push(b);
    }
    this.#table.load(this.#all);
    this.#table.groups = byGroup;
    this.#table.survey();
  }

  /**
   * Whether the shard's position on `from` may have a tight arc to a taker. False is certain, and true is not.
   * The cells of the shard's resource must have the potentials of their brokers.
   */
  mayBeReachedBy(s: number, from: number): boolean {
    return (
      this.#bounds.nonReplicaGain(this.#table, from, this.#bounds.rowOf(s)) >= 0 || this.#knowsFreeTaker(s)
    );
  }

  /** Whether the shard knows a taker on which it has no position. */
  #knowsFreeTaker(s: number): boolean {
    const { first, end, broker } = this.#problem.known;
    for (let i = first[s]!; i < end[s]!; i++)
      if (this.#isTaker[broker[i]!] === 1 && isFree(this.#problem, s, broker[i]!)) return true;
    return false;
  }
}
