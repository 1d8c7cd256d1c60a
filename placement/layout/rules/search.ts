import { capsAlone, chooseWithinCaps, fitsInTheEnd, fitsToday, placeToday } from './caps.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import { rememberedCopies, type ChooseCopies, type CopyTerms } from './copies.ts';
import { copiesMade, leadersMoved } from '../report/figures.ts';
import type { Penalty } from './leaders.ts';
import { onlyWaits } from './whole-sets.ts';
import { NONE } from '../input/sets.ts';
import { compareObjectives, objectiveOf, type Places } from './objective.ts';
import type { Targets } from './targets.ts';
import { minorFor } from './costs.ts';

/** How often a small cluster tries other leaders for the sake of its copies. */
const TRIES = { toSave: 4, toBalance: 12 };
/** The most shards of all tries together: a lost leader waits for them. */
const MOST_SHARDS = 600;

/**
 * Finds the leaders and the copies on live brokers. Each flow is exact, but a leader needs a copy, and some
 * leaders suit the copies better than others. A flow of copies that may ignore leaders shows what could be gained.
 */
export function optimum(cluster: LayoutInput, targets: Targets): Places {
  let search = new Search(cluster, targets);
  if (!fitsToday(cluster, search.best)) {
    placeToday(cluster, targets, search.best);
    search = new Search(cluster, targets);
  }
  if (cluster.keepsLeaders || !minorFor(cluster, cluster.shards.count).scored) return search.best;
  search.saveCopies();
  search.balanceCopies();
  return search.best;
}

/** Whether the layout was made only to place new shards, and none fits yet. Nobody will walk to it. */
function placesNothing({ keepsLeaders, shards, state, reserved }: LayoutInput): boolean {
  return (
    keepsLeaders && state.every((own, s) => own === IDLE || reserved.has(s) || shards.rows[s] !== undefined)
  );
}

/** The best leaders and copies so far. */
class Search {
  best: Places;
  readonly #cluster: LayoutInput;
  readonly #targets: Targets;
  readonly #chooseCopies: ChooseCopies;
  /** Forbids the leaders that would cost some shard a copy. */
  #bar: Penalty = () => 0;

  constructor(cluster: LayoutInput, targets: Targets) {
    this.#cluster = cluster;
    this.#targets = targets;
    this.#chooseCopies = rememberedCopies(cluster);
    this.best = this.#choose(this.#bar);
    if (targets.cap.some((most) => most < cluster.shards.count)) this.#completeSets();
  }

  /** Tries other destinations for the leaderships that move anyway. */
  saveCopies(): void {
    const today = this.#cluster.leader;
    this.#steer(
      this.#targets,
      (leader) => ({ leader, isLoose: (s) => leader[s] !== today[s] }),
      TRIES.toSave,
    );
  }

  /** If leaders keep the copies from balance, tries to move other leaderships instead. */
  balanceCopies(): void {
    const objective = objectiveOf(this.#cluster, this.#targets, this.best);
    if (objective.slice(3).every((part) => part === 0)) return;
    this.#steer(this.#targets, (leader) => this.#insisting(leader), TRIES.toBalance);
    // Leaders that end uneven claim no minimum, so more of them may move.
    if (objective[1] + objective[2] === 0) return;
    const ideal = this.#ideal(this.#targets, this.#insisting(this.best.leader));
    if (this.#isBetter(ideal)) this.#attempt((s, b) => (ideal.copies.has(s, b) ? 0 : Infinity));
  }

  /** A missing copy is worse than uneven leaders, so a full broker leads only shards that it can afford to have. */
  #completeSets(): void {
    const [cluster, targets] = [this.#cluster, this.#targets];
    if (fitsInTheEnd(cluster, targets, this.best) || onlyWaits(cluster, this.best.leader)) return;
    this.#steer(capsAlone(targets), (leader) => this.#insisting(leader), TRIES.toBalance);
    const { leader, copies } = this.best;
    const counts = copies.tally(cluster.brokers.counts());
    const terms = this.#insisting(leader, (b) => counts[b]! >= targets.cap[b]!);
    const ideal = this.#ideal(capsAlone(targets), terms);
    const total = ideal.copies.tally(cluster.brokers.counts());
    // Brokers that are not full may become so. The second attempt rules that out.
    for (const room of [1, Infinity]) {
      if (this.#rank(ideal)[0]! >= this.#rank(this.best)[0]!) return;
      this.#bar = (s, b) => (ideal.copies.has(s, b) || total[b]! + room <= targets.cap[b]! ? 0 : Infinity);
      this.#attempt(() => 0);
    }
  }

  /**
   * Lets the two flows bargain. A leader that the copies leave out costs more in each further attempt. One that is
   * chosen even so keeps its copy next time, if something is still to be gained then.
   */
  #steer(targets: Targets, termsOf: (leader: Int32Array) => CopyTerms, tries: number): void {
    const { shards, brokers, leader: today } = this.#cluster;
    const mostTries = Math.min(tries, Math.floor(MOST_SHARDS / shards.count));
    if (mostTries === 0 || placesNothing(this.#cluster)) return;
    const width = brokers.nowhere;
    const penalties = new Uint8Array(shards.count * width);
    const firm = new Set<number>();
    for (let tried = 0, { leader } = this.best; tried < mostTries; tried++) {
      if (leader.every((b, s) => b === today[s])) return;
      const terms = termsOf(leader);
      const isLoose = (s: number): boolean => !firm.has(s * width + terms.leader[s]!) && terms.isLoose!(s);
      const { copies } = this.#ideal(targets, { ...terms, isLoose });
      if (!this.#isBetter({ leader, copies })) {
        if (firm.size === 0) return;
        firm.clear();
        continue;
      }
      leader.forEach((b, s) => b !== NONE && !copies.has(s, b) && penalties[s * width + b]!++);
      leader = this.#attempt((s, b) => penalties[s * width + b]! + (copies.has(s, b) ? 0 : 2)).leader;
      if (terms.insists) leader.forEach((b, s) => b !== NONE && !copies.has(s, b) && firm.add(s * width + b));
    }
  }

  /** Terms under which a leader loses its copy only for the objective's sake. One that is on its way keeps it. */
  #insisting(leader: Int32Array, mayLose = (_b: number): boolean => true): CopyTerms {
    const { moves } = this.#cluster;
    return { leader, insists: true, isLoose: (s) => mayLose(leader[s]!) && moves.get(s)?.role !== 'leader' };
  }

  #ideal(targets: Targets, terms: CopyTerms): Places {
    return { leader: terms.leader, copies: this.#chooseCopies(targets, terms) };
  }

  #choose(penalty: Penalty): Places {
    return chooseWithinCaps(this.#cluster, this.#targets, penalty, this.#chooseCopies);
  }

  #attempt(penalty: Penalty): Places {
    const cluster = this.#cluster;
    const next = this.#choose((s, b) => this.#bar(s, b) + penalty(s, b));
    const fits = fitsToday(cluster, next) || !fitsToday(cluster, this.best);
    const leadsAll = next.leader.every((b, s) => b !== NONE || this.best.leader[s] === NONE);
    if (fits && leadsAll && this.#isBetter(next)) this.best = next;
    return next;
  }

  #isBetter(places: Places): boolean {
    return compareObjectives(this.#rank(places), this.#rank(this.best)) < 0;
  }

  /** Leaders that end even move as rarely as is proven possible, whatever the copies would gain. */
  #rank(places: Places): number[] {
    const objective = objectiveOf(this.#cluster, this.#targets, places);
    const at = objective[1] + objective[2] === 0 ? 3 : objective.length;
    const isStrict = this.#targets.zones.every(({ policy }) => policy !== 'broker');
    const parts = isStrict ? objective.toSpliced(4, 2, objective[5], objective[4]) : objective;
    return [
      ...parts.toSpliced(at, 0, leadersMoved(this.#cluster, places)),
      copiesMade(this.#cluster, places),
    ];
  }
}
