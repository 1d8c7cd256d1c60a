// Tries every choice of leaders that keeps the counts, if there are few enough.
// Example: twelve shards with three copies each have 531,441 choices, and the counts rule out most of them early.
import { compareObjectives } from '../rules/objective.ts';
import { MATERIAL_RELIEF } from './chains.ts';
import type { Leaderships, Quota } from './leaderships.ts';

const MOST_CHOICES = 3 ** 12;
/** Sums of ratios are rounded to this many parts, so that equal sums are equal in any order. */
const PARTS = 1e9;

/** A broker that may lead a shard. */
interface Option {
  readonly broker: number;
  readonly moves: number;
  readonly quotas: readonly Quota[];
}

/**
 * Finds the leaders that bring all brokers within the limit with the fewest moves. If none do, it lowers the highest ratio
 * first, and then the sum of what is above the limit.
 *
 * @returns `false` if there are too many choices. Nothing has changed then.
 */
export function levelExhaustively(state: Leaderships, limit: number): boolean {
  const shards: number[] = [];
  let choices = 1;
  for (const s of state.totals.flatMap((led) => led.shards)) {
    const { length } = state.optionsOf(s);
    choices *= length;
    if (choices > MOST_CHOICES) return false;
    if (length > 1) shards.push(s);
  }
  shards.sort((s, t) => state.load[t]! - state.load[s]! || s - t);
  new Enumeration(state, shards, limit).best().forEach((b, i) => state.handOver(shards[i]!, b));
  return true;
}

class Enumeration {
  readonly #state: Leaderships;
  readonly #shards: readonly number[];
  readonly #limit: number;
  /** By position in `#shards`. */
  readonly #options: readonly (readonly Option[])[];
  readonly #chosen: number[] = [];
  /** Copies of the counts and loads, with only the shards that have been chosen or cannot move. */
  readonly #quotas = new Map<Quota, Quota>();
  readonly #carried: Float64Array;
  readonly #brokers: readonly number[];
  #best: { readonly rank: readonly number[]; readonly leaders: readonly number[] };

  constructor(state: Leaderships, shards: readonly number[], limit: number) {
    this.#state = state;
    this.#shards = shards;
    this.#limit = limit;
    this.#carried = state.carried.slice();
    this.#options = shards.map((s) =>
      state.optionsOf(s).map((broker) => ({
        broker,
        moves: state.movesTo(s, broker),
        quotas: state.quotas(s, broker).map((quota) => this.#copyOf(quota)),
      })),
    );
    this.#brokers = [...new Set(this.#options.flat().map(({ broker }) => broker))];
    const leaders = shards.map((s) => state.leader[s]!);
    const moves = shards.reduce((sum, s) => sum + state.movesTo(s, state.leader[s]!), 0);
    this.#best = { rank: this.#rank(moves), leaders };
    for (const s of shards) {
      for (const quota of state.quotas(s, state.leader[s]!)) this.#copyOf(quota).count--;
      this.#carried[state.leader[s]!]! -= state.load[s]!;
    }
  }

  /** By position in the shards: its leader. They stay if the limit is out of reach and little can be gained. */
  best(): readonly number[] {
    const start = this.#best;
    this.#choose(0, 0);
    const [peakBefore = 0, excessBefore = 0] = start.rank;
    const [peak = 0, excess = 0] = this.#best.rank;
    const relief = Math.max(peakBefore - peak, (excessBefore - excess) / PARTS);
    return excessBefore > 0 && (excess === 0 || relief >= MATERIAL_RELIEF)
      ? this.#best.leaders
      : start.leaders;
  }

  #choose(i: number, moves: number): void {
    // Every part of the rank only grows with further shards.
    const rank = this.#rank(moves);
    if (compareObjectives(rank, this.#best.rank) >= 0) return;
    if (i === this.#shards.length) {
      if ([...this.#quotas.values()].every(({ count, floor }) => count >= floor))
        this.#best = { rank, leaders: [...this.#chosen] };
      return;
    }
    const load = this.#state.load[this.#shards[i]!]!;
    for (const { broker, quotas, moves: added } of this.#options[i]!) {
      if (quotas.some(({ count, ceiling }) => count >= ceiling)) continue;
      this.#chosen[i] = broker;
      this.#carried[broker]! += load;
      for (const quota of quotas) quota.count++;
      this.#choose(i + 1, moves + added);
      for (const quota of quotas) quota.count--;
      this.#carried[broker]! -= load;
    }
  }

  #rank(moves: number): number[] {
    let peak = 0;
    let excess = 0;
    for (const b of this.#brokers) {
      const ratio = this.#carried[b]! / this.#state.bound[b]!;
      peak = Math.max(peak, ratio);
      excess += Math.ceil(Math.max(0, ratio - this.#limit) * PARTS);
    }
    return [Math.max(peak, this.#limit), excess, moves, peak];
  }

  /** A count that is outside floor and ceiling already may stay where it is. */
  #copyOf(quota: Quota): Quota {
    const { count, floor, ceiling } = quota;
    if (!this.#quotas.has(quota))
      this.#quotas.set(quota, { count, floor: Math.min(floor, count), ceiling: Math.max(ceiling, count) });
    return this.#quotas.get(quota)!;
  }
}
