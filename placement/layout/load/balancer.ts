// The main loop of the load stage: lower the busiest broker, set aside a broker that cannot be lowered, and
// go on with the rest. `stage.ts` explains the loop with an example.
import { NONE } from '../input/sets.ts';
import { compareObjectives } from '../rules/objective.ts';
import { Chains } from './chains.ts';
import { Group } from './group.ts';
import { MIN_GAIN, type Leaderships } from './leaderships.ts';
import { toleranceToRatio } from './ratios.ts';

/**
 * Once leaderships move at all, they move until the brokers are within this fraction of the tolerance. The
 * margin keeps a small change of load from starting new moves.
 */
const AIM = 0.8;
/**
 * Limits the restarts: they try the hottest `shards`, each with a few other `leaders`, until the layout has
 * used `steps`.
 */
const RESTARTS = { shards: 12, leaders: 3, steps: 500_000 };

/** The leaders that a restart chooses for some shards before its search begins. */
type Fixed = ReadonlyMap<number, number>;

/** The outcome of one search: the leader of each of the group's shards, and a rating. A lower rating is better. */
interface Result {
  readonly fixed: Fixed;
  readonly leader: Int32Array;
  readonly rating: readonly number[];
}

/** Balances the load of one group of brokers by chains of hand-overs. */
export class LoadBalancer {
  readonly #state: Leaderships;
  readonly #members: readonly number[];
  /**
   * The highest ratio of load to share that is within the tolerance. `#aim` is the lower ratio that moves try
   * to reach.
   */
  readonly #limit: number;
  readonly #aim: number;
  /** The shards whose leadership may move within the group. */
  readonly #shards: readonly number[];
  /** The leaders of `#shards` before any hand-over. `#whole` has the shares at that time. */
  readonly #start: Int32Array;
  readonly #whole: Group;

  /** @param tolerance - in percent */
  constructor(state: Leaderships, members: readonly number[], tolerance: number) {
    this.#state = state;
    this.#members = members;
    this.#limit = toleranceToRatio(tolerance);
    this.#aim = toleranceToRatio(AIM * tolerance);
    this.#shards = members.flatMap((b) => state.totals[b]!.shards);
    this.#start = this.#leaders();
    this.#whole = new Group(state, members);
  }

  /**
   * Searches once, and then restarts the search with other leaders for the hottest shards, because those
   * shards decide how many other shards must make room. Each choice of leader is tried alone, then together
   * with the best choices, and then as a change to the best result.
   */
  run(): void {
    const state = this.#state;
    const choices = this.#otherLeaders();
    // Skip the restarts if nothing had to move, or if a shard without a leader is waiting for this layout.
    if (!this.#settle() || state.cluster.successors.size > 0) return;
    const mayRestart = (): boolean => state.steps + this.#shards.length <= RESTARTS.steps;
    if (!mayRestart()) return;
    let best = this.#result(new Map());
    const restart = (from: Int32Array, fixed: Fixed): void => {
      if (!mayRestart()) return;
      const result = this.#restart(from, fixed);
      if (result !== null && compareObjectives(result.rating, best.rating) < 0) best = result;
    };
    for (const choice of choices) restart(this.#start, new Map([choice]));
    if (best.fixed.size > 0)
      for (const choice of choices) restart(this.#start, new Map([...best.fixed, choice]));
    for (const choice of choices) restart(best.leader, new Map([choice]));
    this.#reset(best.leader);
  }

  /**
   * Runs rounds until a round moves nothing, and returns whether any round has moved something. The next
   * layout begins with the same round as the last, so planning again moves nothing. The rounds end, because
   * each chain lowers one broker, and leaves every broker that it raises less busy than that broker was.
   */
  #settle(): boolean {
    let rounds = 0;
    while (this.#round(new Chains(this.#state), this.#limit)) rounds++;
    return rounds > 0;
  }

  /**
   * Lowers the busiest brokers, one chain at a time. Returns whether any leadership has moved.
   *
   * @param trigger - the ratio of load to share above which a broker is lowered. After the first chain,
   * `#aim` applies instead
   */
  #round(chains: Chains, trigger: number): boolean {
    const state = this.#state;
    const group = new Group(state, this.#members);
    let hasMoved = false;
    for (;;) {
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

  /**
   * Returns the least load that a chain must take off the broker. A gain below `MIN_GAIN` is accepted only if
   * exchanging half of the broker's shards with that gain each would reach the aim. The result is at
   * least one unit of load, so that rounding cannot pass for progress.
   */
  #minGain(b: number, least: number): number {
    const { carried, totals } = this.#state;
    const chains = totals[b]!.count / 2;
    return Math.max(1, Math.min(MIN_GAIN * least, (carried[b]! - this.#aim * least) / Math.max(1, chains)));
  }

  /**
   * Searches again from the leaders `from`, with the leaders in `fixed` chosen first. Returns `null` if the
   * counts do not allow those leaders.
   */
  #restart(from: Int32Array, fixed: Fixed): Result | null {
    const state = this.#state;
    this.#reset(from);
    const chains = new Chains(state);
    for (const [shard, to] of fixed)
      if (!chains.fix(shard, to, this.#aim * this.#whole.share(state.leader[shard]!))) return null;
    this.#round(chains, this.#aim);
    this.#settle();
    return this.#result(fixed);
  }

  /**
   * Rates the current leaders. The rating compares first how far the brokers are above the aim, the busiest
   * broker first and in steps of `MIN_GAIN`. Then it compares the number of moves, and last the load that
   * moves, because a hand-over interrupts the requests of its shard.
   */
  #result(fixed: Fixed): Result {
    const state = this.#state;
    const above = this.#members.map((b) => state.carried[b]! / this.#whole.share(b) - this.#aim);
    const steps = above.map((excess) => (excess > 0 ? Math.ceil(excess / MIN_GAIN) : 0));
    let moves = 0;
    let movedLoad = 0;
    for (const s of this.#shards) {
      if (state.movesTo(s, state.leader[s]!) === 0) continue;
      moves++;
      movedLoad += state.load[s]!;
    }
    return { fixed, leader: this.#leaders(), rating: [...steps.sort((a, b) => b - a), moves, movedLoad] };
  }

  #leaders(): Int32Array {
    return new Int32Array(this.#shards).map((s) => this.#state.leader[s]!);
  }

  /** Hands leaderships over until `#shards` have these leaders. */
  #reset(leaders: Int32Array): void {
    const state = this.#state;
    state.steps += leaders.length;
    this.#shards.forEach((s, i) => {
      if (state.leader[s] !== leaders[i]) state.handOver(s, leaders[i]!);
    });
  }

  /**
   * Returns the choices for restarts: each of the hottest shards, paired with each of the least busy brokers
   * that may lead it.
   */
  #otherLeaders(): (readonly [shard: number, leader: number])[] {
    const state = this.#state;
    const hottest = this.#members
      .flatMap((b) => state.totals[b]!.shards.slice(-RESTARTS.shards))
      .sort((s, t) => state.load[t]! - state.load[s]! || s - t);
    return hottest.slice(0, RESTARTS.shards).flatMap((s) =>
      state
        .possibleLeaders(s)
        .sort((a, b) => state.loadPerWeight(a) - state.loadPerWeight(b))
        .slice(0, RESTARTS.leaders)
        .map((b) => [s, b] as const),
    );
  }
}
