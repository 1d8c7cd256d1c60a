import { NONE } from '../input/sets.ts';
import type { Leaderships } from './leaderships.ts';
import { fairShares } from './shares.ts';

/**
 * A set of brokers that can pass load to each other, with their fair shares. When a busy broker is set aside,
 * the shares of the other brokers fall.
 */
export class Group {
  readonly #state: Leaderships;
  readonly #members: ReadonlySet<number>;
  /** The members whose load the search may still lower. */
  readonly #open: Set<number>;
  /** For each broker, 1 if the broker has been set aside. */
  readonly #setAside: Uint8Array;
  /** A member with the largest weight is last. Members that are set aside leave from that end. */
  readonly #byWeight: number[];
  /** The fair share of each broker. */
  #shares: Float64Array;

  constructor(state: Leaderships, members: readonly number[]) {
    this.#state = state;
    this.#members = new Set(members);
    this.#setAside = new Uint8Array(state.weight.length);
    this.#byWeight = members.toSorted((a, b) => state.weight[a]! - state.weight[b]!);
    this.#open = new Set(members);
    this.#shares = this.#fairShares();
  }

  share(b: number): number {
    return this.#shares[b]!;
  }

  /**
   * Returns the lowest load that the broker can hope to reach: its share, or more if its hottest shard alone
   * would put even the largest broker above that share.
   */
  leastLoad(b: number): number {
    const { weight } = this.#state;
    const largest = weight[this.#byWeight.at(-1)!]!;
    return Math.max(this.share(b), (this.#state.hottest(b) * weight[b]!) / largest);
  }

  /**
   * Returns the broker with the most load for its weight, among the brokers whose load is still being lowered and
   * exceeds `ratio` times their share. Returns NONE if there is none.
   */
  busiestAbove(ratio: number): number {
    const state = this.#state;
    let busiest = NONE;
    for (const b of this.#open) {
      if (state.carried[b]! <= ratio * this.share(b)) continue;
      if (busiest === NONE || state.loadPerWeight(b) > state.loadPerWeight(busiest)) busiest = b;
    }
    return busiest;
  }

  /** Stops lowering a broker that is near enough to its share. */
  accept(b: number): void {
    this.#open.delete(b);
  }

  /** Gives up on lowering a broker. The broker keeps its load, and the other brokers share the rest. */
  setAside(b: number): void {
    this.#open.delete(b);
    this.#setAside[b] = 1;
    while (this.#setAside[this.#byWeight.at(-1) ?? NONE] === 1) this.#byWeight.pop();
    this.#shares = this.#fairShares();
  }

  #fairShares(): Float64Array {
    const state = this.#state;
    return fairShares(state.poolLoads(this.#members, this.#setAside), state.weight, this.#setAside);
  }
}
