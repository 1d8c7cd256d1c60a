// The main loop of the load stage: lower the busiest broker, set aside what cannot be lowered, and go on with the rest.
// `stage.ts` explains it with an example.
import { NONE } from '../input/sets.ts';
import { compareObjectives } from '../rules/objective.ts';
import { Chains } from './chains.ts';
import { Group } from './group.ts';
import { MIN_GAIN, type Leaderships } from './leaderships.ts';
import { limitOf } from './levels.ts';

/** Once leaderships move, they move until brokers are within this part of the tolerance. So a small change of load moves nothing. */
const AIM = 0.8;
/** Restarts try this many of the hottest shards, each with this many leaders, until the layout has taken this many steps. */
const RESTARTS = { shards: 12, leaders: 3, steps: 500_000 };

/** By shard: a leader that is chosen before the search begins. */
type Fixed = ReadonlyMap<number, number>;

/** The leaders that a search has ended with. A lower rating is better. */
interface Result {
  readonly fixed: Fixed;
  readonly leader: Int32Array;
  readonly rating: readonly number[];
}

/** Levels one group of brokers by chains of hand-overs. */
export class Levelling {
  readonly #state: Leaderships;
  readonly #members: readonly number[];
  /** As ratios of a load to its share. */
  readonly #limit: number;
  readonly #aim: number;
  /** The leaders and shares before any hand-over. */
  readonly #start: Int32Array;
  readonly #whole: Group;

  /** @param tolerance In percent. */
  constructor(state: Leaderships, members: readonly number[], tolerance: number) {
    this.#state = state;
    this.#members = members;
    this.#limit = limitOf(tolerance);
    this.#aim = limitOf(AIM * tolerance);
    this.#start = state.leader.slice();
    this.#whole = new Group(state, members);
  }

  /**
   * Searches, and then restarts the search with other leaders for the hottest shards, because those decide how many other
   * shards must make room. It tries each choice alone, then together with the best choices, and then as a change to the
   * best result.
   */
  run(): void {
    const state = this.#state;
    const choices = this.#otherLeaders();
    // A shard without a leader is waiting for this layout, so there is no time for restarts.
    if (!this.#settle() || state.cluster.successors.size > 0) return;
    let best = this.#result(new Map());
    const restart = (from: Int32Array, fixed: Fixed): void => {
      if (state.steps + from.length > RESTARTS.steps) return;
      const result = this.#restart(from, fixed);
      if (result !== null && compareObjectives(result.rating, best.rating) < 0) best = result;
    };
    for (const choice of choices) restart(this.#start, new Map([choice]));
    for (const choice of choices) restart(this.#start, new Map([...best.fixed, choice]));
    for (const choice of choices) restart(best.leader, new Map([choice]));
    state.reset(best.leader);
  }

  /**
   * Makes rounds until one moves nothing. The next layout begins with that same round, so planning again moves nothing.
   * Returns whether any round has moved something.
   */
  #settle(): boolean {
    let rounds = 0;
    while (this.#round(new Chains(this.#state), this.#limit)) rounds++;
    return rounds > 0;
  }

  /**
   * Returns whether it has moved anything.
   *
   * @param trigger The ratio above which a broker is lowered, until the first chain has been made.
   */
  #round(chains: Chains, trigger: number): boolean {
    const state = this.#state;
    const group = new Group(state, this.#members);
    let hasMoved = false;
    while (state.hasBudget) {
      const ratio = hasMoved ? this.#aim : trigger;
      const b = group.busiestAbove(ratio);
      if (b === NONE) break;
      const load = state.carried[b]!;
      const least = group.leastLoad(b);
      const task = { goal: this.#aim * group.share(b), minGain: this.#minGain(b, least) };
      if (load > ratio * least && chains.lower(b, task)) hasMoved = true;
      else if (load <= this.#limit * group.share(b)) group.accept(b);
      else group.setAside(b);
    }
    return hasMoved;
  }

  /** A gain below `MIN_GAIN` is worth a chain only if exchanging half of the broker's shards at that pace reaches the aim. */
  #minGain(b: number, least: number): number {
    const { carried, totals } = this.#state;
    const chains = totals[b]!.count / 2;
    return Math.min(MIN_GAIN * least, (carried[b]! - this.#aim * least) / Math.max(1, chains));
  }

  /** Returns `null` if the counts do not allow these leaders. */
  #restart(from: Int32Array, fixed: Fixed): Result | null {
    const state = this.#state;
    state.reset(from);
    const chains = new Chains(state);
    for (const [shard, to] of fixed)
      if (!chains.fix(shard, to, this.#aim * this.#whole.share(state.leader[shard]!))) return null;
    this.#round(chains, this.#aim);
    this.#settle();
    return this.#result(fixed);
  }

  /**
   * Rates by how far the brokers are above the aim, the busiest first and in steps of `MIN_GAIN`, then by the moves, and
   * then by the load that moves: a hand-over interrupts the requests of its shard.
   */
  #result(fixed: Fixed): Result {
    const state = this.#state;
    const above = this.#members.map((b) => state.carried[b]! / this.#whole.share(b) - this.#aim);
    const steps = above.map((excess) => (excess > 0 ? Math.ceil(excess / MIN_GAIN) : 0));
    const moves = state.leader.reduce((sum, b, s) => sum + state.movesTo(s, b), 0);
    const movedLoad = state.leader.reduce((sum, b, s) => sum + state.movesTo(s, b) * state.load[s]!, 0);
    return {
      fixed,
      leader: state.leader.slice(),
      rating: [...steps.sort((a, b) => b - a), moves, movedLoad],
    };
  }

  /** The hottest shards, each with the least busy brokers that may lead it. */
  #otherLeaders(): (readonly [shard: number, leader: number])[] {
    const state = this.#state;
    const hottest = this.#members
      .flatMap((b) => state.totals[b]!.shards.slice(-RESTARTS.shards))
      .sort((s, t) => state.load[t]! - state.load[s]! || s - t);
    return hottest.slice(0, RESTARTS.shards).flatMap((s) =>
      state
        .optionsOf(s)
        .sort((a, b) => state.level(a) - state.level(b))
        .slice(0, RESTARTS.leaders)
        .map((b) => [s, b] as const),
    );
  }
}
