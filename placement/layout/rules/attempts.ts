// Runs both flows on given terms, and keeps the best result so far.
// Example: the first attempt makes 2 copies and 1 hand-over, and the next, just as level, 0 and 2. The second is kept.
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
  objectiveOf,
} from './objective.ts';
import type { Targets } from './targets.ts';
import { defersBalance, wholeSets } from './whole-sets.ts';

/** Makes the first result, and also returns the leaders that move least. */
export type Beginning = (attempts: Attempts) => { readonly places: Places; readonly nearest: Places };

function beginWithLeaders(attempts: Attempts): ReturnType<Beginning> {
  const places = attempts.choose();
  return { places, nearest: places };
}

export class Attempts {
  readonly cluster: LayoutInput;
  readonly targets: Targets;
  readonly chooseCopies: ChooseCopies;
  /** The hand-overs of the leaders that move least. */
  readonly fewestMoves: number;
  best: Places;
  /** The most level copies for any leaders, and of those the fewest. Absent until they are computed. */
  fewestCopies: Sets | undefined;
  /** Forbids the leaders that would cost some shard a copy. */
  bar = NO_PENALTY;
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

  /** Whether the best leaders were chosen for the best copies. */
  get leadersFit(): boolean {
    return this.#fitted.has(this.best);
  }

  /**
   * Chooses leaders, and then copies for them.
   *
   * @param terms.planned Copies that the leaders keep to if they can. Then these are the result, unless they are today's.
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

  /** Like `choose`, and keeps the result if it is the best. */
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

  /** The copies without those that have no broker, or wait for one that is away. */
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
    const objective = objectiveOf(cluster, targets, places);
    const leaders = leaderParts(objective);
    const copies = copyParts(targets, objective);
    const moved = leadersMoved(cluster, places);
    const made = copiesMade(cluster, targets, places);
    // Copies that wait for a broker are never made if it returns.
    if (defersBalance(cluster)) return [...leaders, this.copiesMadeNow(places), moved, ...copies, made];
    return [...leaders, ...copies, made, moved];
  }
}
