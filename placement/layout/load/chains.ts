// Lowers one broker by a chain of hand-overs that keeps all counts within floor and ceiling. A chain ends at the broker
// where it began, or at a broker that may lead one more shard.
// Example: b1 hands b2 a shard with the load 30, b2 hands b3 one with 10, and b3 hands b1 one with 5. Each leads as many
// shards as before. b1 has 25 less, b2 has 20 more, and b3 has 5 more.
//
// A broker's *cost* grows with its load above a goal. The best chain saves the most cost for each leadership that it moves.
import { NONE } from '../input/sets.ts';
import { mayGive, mayTake, type Leaderships } from './leaderships.ts';

/**
 * A search tries this many shards on each side of the ideal load. For a shard that may go to any broker, it
 * also tries this many brokers.
 */
const WIDTH = 3;
/** The steps for which a search is *wide*. After those it tries only chains of one or two hand-overs, with few brokers. */
const WIDE_STEPS = 20_000;
/**
 * After this many failed searches in a round, each further failure shortens the wide part of a search. The busiest
 * brokers come first and matter most, and thousands of others may be stuck too.
 */
const FULL_SEARCHES = 4;
/**
 * The weight in the cost of uneven loads below the goal. It is small, so it only decides between chains that
 * are about equal above the goal.
 */
const TIE_BREAK = 0.01;
/**
 * The first broker's load above the goal counts this many times as much as that of other brokers. Restarts
 * use 1, and so find different chains.
 */
const PRIORITY = 2;

/** What a chain must achieve for the broker at which the chain begins. */
interface Task {
  /**
   * The load above which the broker has a cost. The other brokers have the same goal, scaled by their
   * weights.
   */
  readonly goal: number;
  /** The least load that the broker must lose. With `-Infinity`, any chain will do, even one that does harm. */
  readonly minGain: number;
}

/** One hand-over in a chain. `previous` links to the hand-overs before it. */
interface Link {
  readonly shard: number;
  readonly to: number;
  readonly previous: Link | null;
  /**
   * The number of moves that the chain up to here adds to the layout. A leadership that moves anyway adds
   * none.
   */
  readonly moves: number;
  /** The cost that the chain adds to the brokers between its two ends. */
  readonly cost: number;
}

/** A complete chain, and the cost that it saves for each move. */
interface Chain {
  readonly last: Link;
  readonly score: number;
}

/**
 * Finds chains and applies them. The class remembers the score of each shard's last chain, and skips a shard
 * whose old score cannot win (a lazy greedy search).
 */
export class Chains {
  readonly #state: Leaderships;
  /** For each shard, the score of the best chain that began with the shard when it was last tried. */
  readonly #scores = new Map<number, number>();

  /** The shards whose leader `fix` has chosen. No chain moves them again. */
  readonly #fixed = new Set<number>();
  /** For each broker, a shard such that no hotter shard of the broker is left to try. It only saves time. */
  readonly #hottestOpen = new Map<number, number>();
  #failures = 0;

  constructor(state: Leaderships) {
    this.#state = state;
  }

  /**
   * Applies the chain from this broker that saves the most cost per move. Returns false if there is no useful
   * chain.
   */
  lower(broker: number, task: Task): boolean {
    const state = this.#state;
    const wideSteps = WIDE_STEPS * Math.min(1, FULL_SEARCHES / (this.#failures + 1));
    const search = new Search(state, broker, task, this.#fixed, wideSteps);
    const { shards } = state.totals[broker]!;
    let best: Chain | null = null;
    for (let i = this.#lastOpen(broker); i >= 0 && state.load[shards[i]!]! >= task.minGain; i--) {
      const shard = shards[i]!;
      const toBeat: number = best?.score ?? 0;
      // Nearly every chain has at least two hand-overs, and the remaining shards are lighter. So none of them
      // can beat the best score.
      if (search.mostSaved(shard) / 2 <= toBeat) break;
      if (this.#fixed.has(shard) || (this.#scores.get(shard) ?? Infinity) <= toBeat) continue;
      const chain = search.from(shard);
      this.#scores.set(shard, chain?.score ?? 0);
      if (chain !== null && chain.score > toBeat) best = chain;
    }
    if (best === null) this.#failures++;
    return this.#make(best);
  }

  /**
   * Makes `to` the leader of the shard by the best chain, even if that chain does harm, and keeps later
   * chains from moving the shard. Returns false if the counts allow no such chain.
   */
  fix(shard: number, to: number, goal: number): boolean {
    const state = this.#state;
    const from = state.leader[shard]!;
    this.#fixed.add(shard);
    if (from === to) return true;
    const search = new Search(state, from, { goal, minGain: -Infinity }, this.#fixed, WIDE_STEPS);
    return state.mayLead(shard, to) && this.#make(search.from(shard, [to]));
  }

  /** Returns the index, among the broker's shards, of the hottest shard that has not been tried in vain. */
  #lastOpen(broker: number): number {
    const state = this.#state;
    const { shards } = state.totals[broker]!;
    const known = this.#hottestOpen.get(broker);
    let i = shards.length - 1;
    if (known !== undefined) i = Math.min(i, state.findPosition(shards, state.load[known]!, known));
    while (i >= 0 && this.#scores.get(shards[i]!) === 0) i--;
    if (i >= 0) this.#hottestOpen.set(broker, shards[i]!);
    return i;
  }

  #make(chain: Chain | null): boolean {
    for (let link = chain?.last ?? null; link !== null; link = link.previous) {
      this.#state.handOver(link.shard, link.to);
      this.#scores.delete(link.shard);
      const known = this.#hottestOpen.get(link.to) ?? link.shard;
      if (this.#state.lighterFirst(known, link.shard) < 0) this.#hottestOpen.set(link.to, link.shard);
    }
    return chain !== null;
  }
}

/**
 * A breadth-first search for chains from one broker. If several chains reach the same broker, only the
 * cheapest is extended.
 */
class Search {
  readonly #state: Leaderships;
  readonly #broker: number;
  /** The load per unit of weight above which a broker has a cost. */
  readonly #goal: number;
  /**
   * The highest load per unit of weight that is allowed after the chain, for the first broker and for any
   * broker that gains load.
   */
  readonly #ceiling: number;
  readonly #minGain: number;
  /** The factor on the first broker's cost above the goal. */
  readonly #priority: number;
  /** The search is wide until `Leaderships.steps` reaches this number. */
  readonly #lastWideStep: number;
  /** For each pool, the brokers with free capacity, the least busy first. */
  readonly #leastBusy = new Map<object, readonly number[]>();
  readonly #fixed: ReadonlySet<number>;
  /**
   * The shard whose hand-over begins every chain of the current search. `#best` is the best such chain so
   * far.
   */
  #first = NONE;
  #best: Chain | null = null;
  /**
   * For each broker, the cost of the cheapest chain that has reached the broker, assuming that the chain ends
   * there.
   */
  readonly #cheapest: Float64Array;

  constructor(
    state: Leaderships,
    broker: number,
    { goal, minGain }: Task,
    fixed: ReadonlySet<number>,
    wideSteps: number,
  ) {
    this.#state = state;
    this.#broker = broker;
    this.#goal = goal / state.weight[broker]!;
    this.#minGain = minGain;
    this.#ceiling = state.loadPerWeight(broker, -minGain);
    this.#priority = fixed.size === 0 ? PRIORITY : 1;
    this.#lastWideStep = state.steps + wideSteps;
    this.#fixed = fixed;
    this.#cheapest = new Float64Array(state.carried.length);
  }

  /** The cost that the broker would save if it gave the shard away and got nothing back. */
  mostSaved(shard: number): number {
    return -this.#cost(this.#broker, -this.#state.load[shard]!);
  }

  /** Returns the best chain that begins with a hand-over of this shard. It tries longer chains for as long as they get better. */
  from(first: number, takers = this.#candidates(first)): Chain | null {
    const state = this.#state;
    this.#first = first;
    this.#best = null;
    let links: Link[] = [];
    for (const to of takers) {
      if (links.length >= 2 * WIDTH && (this.#best !== null || !this.#isWide())) break;
      if (to === this.#broker || !state.mayLead(first, to)) continue;
      links.push(this.#link(null, first, to, 0));
      this.#close(links.at(-1)!);
    }
    if (!this.#isWide()) return this.#best;
    this.#cheapest.fill(Infinity);
    for (const { to } of links) this.#cheapest[to] = this.#cost(to, state.load[first]!);
    for (let length = 3; links.length > 0 && this.#isWide(); length++) {
      const before = this.#best as Chain | null;
      if (before !== null && this.mostSaved(first) / length <= before.score) break;
      const longer = new Map<number, Link>();
      for (const link of links) this.#extend(link, longer);
      links = [...longer.values()];
      for (const link of links) this.#close(link);
      if (before !== null && before === this.#best) break;
    }
    return this.#best;
  }

  #isWide(): boolean {
    return this.#state.steps < this.#lastWideStep;
  }

  /**
   * Extends a chain by one hand-over in every useful way, and stores the results in `longer` under their last
   * broker. The shards are chosen so that the broker that passes them on ends near the goal.
   */
  #extend(previous: Link, longer: Map<number, Link>): void {
    const state = this.#state;
    const { to: at, shard: taken } = previous;
    const cell = state.cell(taken, at);
    const ideal = state.carried[at]! + state.load[taken]! - this.#goal * state.weight[at]!;
    const { shards } = mayTake(cell) ? state.totals[at]! : cell;
    for (const shard of state.nearest(shards, ideal, WIDTH, (s) => state.mayExchange(at, taken, s))) {
      const change = state.load[taken]! - state.load[shard]!;
      if (!this.#allows(at, change) || this.#fixed.has(shard)) continue;
      const cost = this.#cost(at, change);
      const takers = this.#candidates(shard);
      const count = state.isDataless(shard) ? Math.min(WIDTH, takers.length) : takers.length;
      for (let i = 0; i < count; i++) {
        const to = takers[i]!;
        state.steps++;
        const costIfKept = previous.cost + cost + this.#cost(to, state.load[shard]!);
        if (costIfKept >= this.#cheapest[to]! || to === this.#broker || passes(previous, to)) continue;
        if (!state.mayLead(shard, to)) continue;
        this.#cheapest[to] = costIfKept;
        longer.set(to, this.#link(previous, shard, to, cost));
      }
    }
  }

  /**
   * Tries the two ways to end a chain: at its last broker, or with one more hand-over back to the first
   * broker.
   */
  #close(link: Link): void {
    const state = this.#state;
    const { load, carried, weight } = state;
    const { shard, to } = link;
    const broker = this.#broker;
    const first = this.#first;
    state.steps++;
    if (state.mayLeadMore(to, shard) && state.mayLeadFewer(broker, first)) this.#consider(link, NONE);
    // A returned shard with this load would leave the first and the last broker equally busy.
    const ideal =
      ((carried[to]! + load[shard]!) * weight[broker]! - (carried[broker]! - load[first]!) * weight[to]!) /
      (weight[broker]! + weight[to]!);
    const closes = (s: number): boolean =>
      !this.#fixed.has(s) &&
      state.mayLead(s, broker) &&
      state.mayExchange(to, shard, s) &&
      state.mayExchange(broker, s, first);
    for (const last of state.nearest(this.#returnable(link), ideal, 1, closes)) this.#consider(link, last);
  }

  /**
   * Returns a short list of shards that includes every shard that could close the chain by going back to the
   * first broker.
   */
  #returnable({ shard, to }: Link): readonly number[] {
    const state = this.#state;
    const first = this.#first;
    const offered = state.isDataless(first) ? state.totals[to]!.shards : state.offers(to, this.#broker);
    if (offered.length === 0) return offered;
    const cell = state.cell(shard, to);
    if (mayTake(cell) && mayGive(state.cell(first, this.#broker))) return offered;
    const { shards } = mayTake(cell) ? state.cell(first, to) : cell;
    return shards.length < offered.length ? shards : offered;
  }

  /**
   * Keeps a finished chain if it is allowed and has the best score so far.
   *
   * @param returned - the shard that goes back to the first broker, or NONE
   */
  #consider(link: Link, returned: number): void {
    const { load } = this.#state;
    const back = returned === NONE ? 0 : load[returned]!;
    const gain = load[this.#first]! - back;
    const change = load[link.shard]! - back;
    if (gain < this.#minGain || !this.#allows(link.to, change)) return;
    const last = returned === NONE ? link : this.#link(link, returned, this.#broker, 0);
    const saved = -this.#cost(this.#broker, -gain) - link.cost - this.#cost(link.to, change);
    const score = saved / Math.max(0.5, last.moves);
    if (saved <= 0 && this.#minGain > 0) return;
    if (score > (this.#best?.score ?? -Infinity)) this.#best = { last, score };
  }

  #link(previous: Link | null, shard: number, to: number, cost: number): Link {
    const state = this.#state;
    const moves = state.movesTo(shard, to) - state.movesTo(shard, state.leader[shard]!);
    return { shard, to, previous, moves: moves + (previous?.moves ?? 0), cost: cost + (previous?.cost ?? 0) };
  }

  /**
   * Whether a broker may take this change of load. No broker may become as busy as the first broker was, so
   * every chain is progress, and chains cannot undo each other.
   */
  #allows(b: number, change: number): boolean {
    return change <= 0 || this.#state.loadPerWeight(b, change) <= this.#ceiling;
  }

  /**
   * Returns how much a change of load adds to a broker's cost. Only load above the goal costs much, and the
   * cost grows faster than the load.
   */
  #cost(b: number, change: number): number {
    const state = this.#state;
    return (
      state.weight[b]! *
      (this.#costAt(b, state.loadPerWeight(b, change)) - this.#costAt(b, state.loadPerWeight(b)))
    );
  }

  #costAt(b: number, loadPerWeight: number): number {
    const ratio = loadPerWeight / this.#goal;
    const above = Math.max(0, ratio - 1);
    const weight = b === this.#broker ? this.#priority : 1;
    return weight * (above + above * above) + TIE_BREAK * ratio * ratio;
  }

  /**
   * Returns the brokers to try as the shard's leader. If the shard may go to any broker, the least busy come
   * first, and the caller must ask `mayLead` for the few that it uses.
   */
  #candidates(s: number): readonly number[] {
    const state = this.#state;
    if (!state.isDataless(s)) return state.possibleLeaders(s);
    const pool = state.cluster.pool(s);
    if (!this.#leastBusy.has(pool)) this.#leastBusy.set(pool, state.leastBusy(pool));
    return this.#leastBusy.get(pool)!;
  }
}

function passes(chain: Link | null, b: number): boolean {
  return chain !== null && (chain.to === b || passes(chain.previous, b));
}
