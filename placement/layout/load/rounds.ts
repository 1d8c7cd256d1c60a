// Relieves the busiest broker by one chain after the other. Then it tries whether another opening would have saved
// hand-overs: other leaders for the hottest shards, or the first choice for a broker that has needed many chains.
// Example: b1 leads a very hot shard and fifty warm ones. b2 leads five warm ones, so it makes room for it sooner.
import { NONE } from '../input/sets.ts';
import { compareObjectives } from '../rules/objective.ts';
import { Chains, MATERIAL_RELIEF } from './chains.ts';
import type { Leaderships } from './leaderships.ts';
import { limitOf, type LoadGroup } from './levels.ts';

/** Chains aim below the tolerance by this part of it, so that the next small change of load asks for no move. That is worth some moves. */
const MARGIN = { part: 0.2, moves: 8 };
/** In `Chains.work`. If the first attempt reaches its limit, the next layout continues from there. */
const MOST_WORK = { firstAttempt: 3_000_000, furtherAttempts: 1_500_000 };
/** It leaves a large cluster few further attempts. */
const RESET_WORK_PER_SHARD = 10;
/** Further attempts favour this many brokers, and try this many leaders for each of the hottest shards. */
const TRIED = { brokers: 3, shards: 12, leaders: 3 };

type HandOver = readonly [shard: number, to: number];

/** How a further attempt begins. */
interface Opening {
  readonly forced: readonly HandOver[];
  /** These brokers are relieved first, at the cost of the others. */
  readonly favoured: readonly number[];
}

interface Attempt extends Opening {
  readonly rank: readonly number[];
  readonly leader: Int32Array;
}

/**
 * @param tolerance In percent.
 * @returns Whether the search came to its end within its budget.
 */
export function levelByChains(state: Leaderships, groups: readonly LoadGroup[], tolerance: number): boolean {
  const limit = limitOf(tolerance);
  const goal = limitOf((1 - MARGIN.part) * tolerance);
  const chains = new Chains(state, { goal, limit });
  for (const { members } of groups) new Rounds(state, chains, members).level();
  return chains.work < MOST_WORK.firstAttempt;
}

class Rounds {
  readonly #state: Leaderships;
  readonly #chains: Chains;
  readonly #members: readonly number[];
  /** By broker: the chains that have relieved it. */
  readonly #chainsOf = new Map<number, number>();

  constructor(state: Leaderships, chains: Chains, members: readonly number[]) {
    this.#state = state;
    this.#chains = chains;
    this.#members = members;
  }

  level(): void {
    const state = this.#state;
    const start = state.leader.slice();
    const otherLeaders = this.#otherLeaders();
    // A lost leader waits for the layout, so it gets no further attempts.
    if (!this.#settle() || state.cluster.successors.size > 0) return;
    let best: Attempt = { forced: [], favoured: [], rank: this.#rank(), leader: state.leader.slice() };
    const attempt = (opening: Opening): void => {
      const work = RESET_WORK_PER_SHARD * start.length;
      if (this.#chains.work + work > MOST_WORK.furtherAttempts) return;
      this.#chains.work += work;
      this.#reset(start);
      if (!this.#open(opening)) return;
      this.#settle();
      const rank = this.#rank();
      if (compareObjectives(rank, best.rank) < 0) best = { ...opening, rank, leader: state.leader.slice() };
    };
    const costly = [...this.#chainsOf].sort(([, a], [, b]) => b - a).slice(0, TRIED.brokers);
    for (const [b] of costly) attempt({ forced: [], favoured: [...best.favoured, b] });
    for (const other of otherLeaders) {
      const forced = [...best.forced.filter(([shard]) => shard !== other[0]), other];
      attempt({ forced, favoured: best.favoured });
    }
    this.#reset(best.leader);
  }

  /** Returns whether the forced hand-overs are possible. */
  #open({ forced, favoured }: Opening): boolean {
    const chains = this.#chains;
    const kept = new Set(forced.map(([shard]) => shard));
    chains.beginRound(kept);
    if (!forced.every(([shard, to]) => chains.force(shard, to))) return false;
    for (const b of favoured) while (this.#state.ratio(b) > chains.goal && chains.relieve(b, true));
    this.#round(kept);
    return true;
  }

  /**
   * Runs rounds until one finds no chain. The next layout begins with that same round, and so moves nothing.
   * Returns whether any found one.
   */
  #settle(): boolean {
    let rounds = 0;
    while (this.#round(new Set())) rounds++;
    return rounds > 0;
  }

  /** @param kept The shards that stay with their leaders. */
  #round(kept: ReadonlySet<number>): boolean {
    const state = this.#state;
    const chains = this.#chains;
    const { limit, goal } = chains;
    const done = new Set<number>();
    let hasMoved = false;
    let isInReach = true;
    chains.beginRound(kept);
    while (chains.work < MOST_WORK.firstAttempt) {
      const b = this.#busiest(done);
      // The margin is worth moves only if the limit has asked for some, and has been reached.
      if (b === NONE || state.ratio(b) <= (hasMoved && isInReach ? goal : limit)) break;
      if (chains.relieve(b)) {
        hasMoved = true;
        this.#chainsOf.set(b, (this.#chainsOf.get(b) ?? 0) + 1);
      } else {
        done.add(b);
        isInReach &&= state.ratio(b) <= limit;
      }
    }
    return hasMoved;
  }

  #busiest(except: ReadonlySet<number>): number {
    let busiest = NONE;
    let highest = -1;
    for (const b of this.#members) {
      const ratio = this.#state.ratio(b);
      if (ratio <= highest || except.has(b)) continue;
      busiest = b;
      highest = ratio;
    }
    return busiest;
  }

  #otherLeaders(): HandOver[] {
    const state = this.#state;
    const hottest = this.#members
      .flatMap((b) => state.totals[b]!.shards.slice(-TRIED.shards))
      .sort((s, t) => state.load[t]! - state.load[s]! || s - t);
    return hottest.slice(0, TRIED.shards).flatMap((s) => {
      const others = state.optionsOf(s).filter((b) => b !== state.leader[s]);
      others.sort((a, b) => state.ratio(a) - state.ratio(b));
      return others.slice(0, TRIED.leaders).map((b): HandOver => [s, b]);
    });
  }

  #rank(): number[] {
    const state = this.#state;
    const peak = state.ratio(this.#busiest(new Set()));
    const { limit, goal } = this.#chains;
    const excess = Math.max(0, Math.ceil((peak - limit) / MATERIAL_RELIEF));
    return [excess, state.moves + (peak > goal ? MARGIN.moves : 0), peak];
  }

  #reset(leader: Int32Array): void {
    const state = this.#state;
    leader.forEach((b, s) => b !== state.leader[s] && state.handOver(s, b));
  }
}
