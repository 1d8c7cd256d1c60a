// Runs the flow of leaders and the flow of copies on given terms, and keeps the best result so far.
// Example: the first attempt makes 2 copies and 1 hand-over. The next is just as balanced, with no copy and 2
// hand-overs. The second attempt is kept.
import type { LayoutInput } from '../input/input.ts';
import { NONE, type Places, type Sets } from '../input/sets.ts';
import { chooseWithinCaps, fitsToday } from './caps.ts';
import { rememberedCopies, type ChooseCopies } from './copies.ts';
import { NO_PENALTY, type Penalty } from './leaders.ts';
import {
  compareObjectives,
  copiesMade,
  copyParts,
  leaderParts,
  leadersHaveCopies,
  leadersMoved,
  measureObjective,
} from './objective.ts';
import type { Targets } from './targets.ts';
import { defersBalance, wholeSets } from './whole-sets.ts';

/**
 * Makes the first attempt of a search. It returns that result as `places`, and the balanced leaders with the
 * fewest hand-overs as `nearest`.
 */
export type Beginning = (attempts: Attempts) => { readonly places: Places; readonly nearest: Places };

function beginWithLeaders(attempts: Attempts): ReturnType<Beginning> {
  const places = attempts.choose();
  return { places, nearest: places };
}

export class Attempts {
  readonly cluster: LayoutInput;
  readonly targets: Targets;
  readonly chooseCopies: ChooseCopies;
  /** The fewest hand-overs that can balance the leaders. */
  readonly fewestMoves: number;
  best: Places;
  /**
   * The most balanced copies that any choice of leaders allows, with the fewest copies made. It is absent
   * until it has been computed.
   */
  fewestCopies: Sets | undefined;
  /** A penalty for all attempts, which forbids the leaders that would leave some shard short of a copy. */
  bar = NO_PENALTY;
  /** Whether the copies fit their caps under no choice of leaders, so that further attempts are left out. */
  isBeyondCaps = false;
  readonly #fitted = new Set<Places>();
  readonly #ranks = new WeakMap<Places, number[]>();

  constructor(cluster: LayoutInput, targets: Targets, begin: Beginning = beginWithLeaders) {
    this.cluster = cluster;
    this.targets = targets;
    this.chooseCopies = rememberedCopies(cluster);
    const { places, nearest } = begin(this);
    this.best = places;
    this.fewestMoves = leadersMoved(cluster, nearest);
  }

  /** Whether the leaders of the best result were chosen for exactly its copies. */
  get leadersFit(): boolean {
    return this.#fitted.has(this.best);
  }

  /**
   * Chooses leaders, and then copies for those leaders.
   *
   * @param terms.planned - copies that the leaders should stay within. If they can, the planned copies are
   * the result, unless they are simply the current copies
   */
  choose({ penalty, planned }: { penalty?: Penalty; planned?: Sets } = {}): Places {
    const { cluster, targets, bar } = this;
    const chooseCopies: ChooseCopies = (own, terms) => {
      const isFinal = planned !== undefined && planned !== cluster.copies && terms.closed?.size === 0;
      const suits = isFinal && leadersHaveCopies(cluster, { leader: terms.leader, copies: planned });
      return suits ? planned : this.chooseCopies(own, terms);
    };
    const both: Penalty = penalty === undefined ? bar : (s, b) => bar(s, b) + penalty(s, b);
    const places = chooseWithinCaps(cluster, targets, both, chooseCopies, planned && { copies: planned });
    if (places.copies === planned) this.#fitted.add(places);
    return places;
  }

  /** Runs `choose`, and keeps the result as `best` if it is better than the best so far. */
  attempt(terms?: Parameters<Attempts['choose']>[0]): Places {
    const next = this.choose(terms);
    const fits = fitsToday(this.cluster, next) || !fitsToday(this.cluster, this.best);
    const leadsAll = next.leader.every((b, s) => b !== NONE || this.best.leader[s] === NONE);
    if (fits && leadsAll && this.isBetter(next)) this.best = next;
    return next;
  }

  isBetter(places: Places): boolean {
    if (!this.#ranks.has(this.best)) this.#ranks.set(this.best, this.#rank(this.best));
    return compareObjectives(this.#rank(places), this.#ranks.get(this.best)!) < 0;
  }

  /**
   * Counts the copies that would start now. Copies without a broker, and copies that wait for an absent
   * broker, do not count.
   */
  copiesMadeNow(places: Places): number {
    const { cluster, targets } = this;
    const isWhole = !defersBalance(cluster) && !places.copies.broker.includes(cluster.brokers.nowhere);
    return copiesMade(
      cluster,
      targets,
      isWhole ? places : { ...places, copies: wholeSets(cluster, targets, places) },
    );
  }

  #rank(places: Places): number[] {
    const { cluster, targets } = this;
    const objective = measureObjective(cluster, targets, places);
    const leaders = leaderParts(objective);
    const copies = copyParts(targets, objective);
    const moved = leadersMoved(cluster, places);
    const made = copiesMade(cluster, targets, places);
    // While a broker is awaited, the copies made now matter more than the balance of copies, because the
    // deferred copies are never made if the broker returns.
    if (defersBalance(cluster)) return [...leaders, this.copiesMadeNow(places), moved, ...copies, made];
    return [...leaders, ...copies, made, moved];
  }
}
