import { NONE } from '../input/sets.ts';
import type { Leaderships } from './leaderships.ts';
import { fairShares } from './shares.ts';

/** Brokers that can pass load to each other, with their fair shares. The shares fall as busy brokers are set aside. */
export class Group {
  readonly #state: Leaderships;
  readonly #members: readonly number[];
  /** The members that may still be lowered. */
  readonly #open: Set<number>;
  readonly #setAside = new Set<number>();
  /** By broker. */
  #shares: Float64Array;

  constructor(state: Leaderships, members: readonly number[]) {
    this.#state = state;
    this.#members = members;
    this.#open = new Set(members);
    this.#shares = state.lowersOnlyBusiest ? state.bound : this.#fairShares();
  }

  share(b: number): number {
    return this.#shares[b]!;
  }

  /** The broker's share, or more if its hottest shard alone would put even the largest broker above that. */
  leastLoad(b: number): number {
    const { weight } = this.#state;
    const largest = this.#members.reduce(
      (most, other) => (this.#setAside.has(other) ? most : Math.max(most, weight[other]!)),
      0,
    );
    return Math.max(this.share(b), (this.#state.hottest(b) * weight[b]!) / largest);
  }

  /** Of the open brokers whose load is above `ratio` times their share, the one with the most load for its weight. */
  busiestAbove(ratio: number): number {
    const state = this.#state;
    let busiest = NONE;
    for (const b of this.#open) {
      if (state.carried[b]! <= ratio * this.share(b)) continue;
      if (busiest === NONE || state.level(b) > state.level(busiest)) busiest = b;
    }
    return busiest;
  }

  /** Stops lowering a broker that is near enough to its share. */
  accept(b: number): void {
    this.#open.delete(b);
  }

  /** Leaves a broker with the load that it has. The others share the rest. */
  setAside(b: number): void {
    this.#open.delete(b);
    this.#setAside.add(b);
    if (this.#state.lowersOnlyBusiest) this.#open.clear();
    else this.#shares = this.#fairShares();
  }

  #fairShares(): Float64Array {
    const state = this.#state;
    return fairShares(state.poolLoads(this.#members, this.#setAside), state.weight, this.#setAside);
  }
}
