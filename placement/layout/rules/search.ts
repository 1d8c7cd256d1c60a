// Joins the two flows. Each is exact, but some leaders suit the copies better, so a small cluster tries several.
// Example: b1 hands b2 one of two shards, and b2 has a copy of neither. A flow of copies that may ignore leaders shows
// which of them b2 should get a copy of anyway. Handing that one over saves a copy.
import { hasLevelLeaders } from '../../model/index.ts';
import {
  capsAlone,
  chooseWithinCaps,
  fitsInTheEnd,
  fitsToday,
  misplacedAboveCaps,
  placeToday,
} from './caps.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import { rememberedCopies, type ChooseCopies, type CopyTerms } from './copies.ts';
import type { Penalty } from './leaders.ts';
import { onlyWaits, wholeSets } from './whole-sets.ts';
import { NONE } from '../input/sets.ts';
import {
  bytesCopied,
  compareObjectives,
  copiesMade,
  leaderParts,
  leadersMoved,
  objectiveOf,
  type Places,
} from './objective.ts';
import type { Targets } from './targets.ts';
import { minorFor } from './costs.ts';

/** How often a small cluster tries other leaders for the sake of its copies. */
const TRIES = { toSave: 4, toBalance: 12 };
/** The most shards of all tries together: a lost leader waits for them. */
const MOST_SHARDS = 600;

/** Leaders and copies on live brokers, and the input that they start from: new shards may have been placed in it. */
interface Found {
  readonly cluster: LayoutInput;
  readonly places: Places;
}

/**
 * A copy that breaks a constraint and has nowhere to go takes capacity, but no position of the flow. If that puts its
 * broker above the cap, the search runs again with a lower cap.
 *
 * @param taken By broker: the capacity that such copies take.
 */
export function search(input: LayoutInput, targets: Targets, taken = input.brokers.counts()): Found {
  const less = (most: Int32Array): Int32Array => most.map((count, b) => Math.max(0, count - taken[b]!));
  const found = searchOnce(input, { ...targets, cap: less(targets.cap), hardCap: less(targets.hardCap) });
  const { cluster, places } = found;
  if (cluster.pools.every(({ excluded }) => excluded.length === 0)) return found;
  const stuck = misplacedAboveCaps(cluster, wholeSets(cluster, targets, places));
  const needed = stuck.map((count, b) => Math.max(count, taken[b]!));
  return needed.every((count, b) => count === taken[b]) ? found : search(cluster, targets, needed);
}

function searchOnce(input: LayoutInput, targets: Targets): Found {
  const first = new Search(input, targets);
  const cluster = fitsToday(input, first.best) ? input : placeToday(input, targets, first.best);
  const found = cluster === input ? first : new Search(cluster, targets);
  if (!cluster.keepsLeaders && minorFor(cluster, cluster.shards.count).scored) {
    found.saveCopies();
    found.balanceCopies();
  }
  return { cluster, places: found.best };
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
    const termsOf = (leader: Int32Array): CopyTerms => ({ leader, isLoose: (s) => leader[s] !== today[s] });
    this.#steer(this.#targets, termsOf, TRIES.toSave);
  }

  /** If leaders keep the copies from balance, tries to move other leaderships instead. */
  balanceCopies(): void {
    const objective = objectiveOf(this.#cluster, this.#targets, this.best);
    const { zoneViolations, copiesPerResource, zonesLost, copyTotals } = objective;
    if (zoneViolations + copiesPerResource + zonesLost + copyTotals === 0) return;
    this.#steer(this.#targets, (leader) => this.#insisting(leader), TRIES.toBalance);
    // Leaders that end uneven claim no minimum, so more of them may move.
    if (hasLevelLeaders(objective)) return;
    const ideal = this.#ideal(this.#targets, this.#insisting(this.best.leader));
    if (this.#isBetter(ideal)) this.#attempt((s, b) => (ideal.copies.has(s, b) ? 0 : Infinity));
  }

  /** A missing copy is worse than uneven leaders, so a full broker leads only shards that it can afford to have. */
  #completeSets(): void {
    const cluster = this.#cluster;
    const targets = this.#targets;
    if (fitsInTheEnd(cluster, targets, this.best) || onlyWaits(cluster, this.best.leader)) return;
    this.#steer(capsAlone(targets), (leader) => this.#insisting(leader), TRIES.toBalance);
    const { leader, copies } = this.best;
    const counts = copies.tally(cluster.brokers.counts());
    const terms = this.#insisting(leader, (b) => counts[b]! >= targets.cap[b]!);
    const ideal = this.#ideal(capsAlone(targets), terms);
    const total = ideal.copies.tally(cluster.brokers.counts());
    if (objectiveOf(cluster, targets, ideal).unmet >= objectiveOf(cluster, targets, this.best).unmet) return;
    this.#bar = (s, b) => (ideal.copies.has(s, b) || total[b]! < targets.cap[b]! ? 0 : Infinity);
    this.#attempt(() => 0);
  }

  /**
   * Alternates between the two flows. A leader that the copies leave out costs more in each further attempt. One that is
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
    const { zoneViolations, copiesPerResource, zonesLost, copyTotals } = objective;
    const isStrict = this.#targets.zones.every(({ policy }) => policy !== 'broker');
    const perResource = isStrict ? [zonesLost, copiesPerResource] : [copiesPerResource, zonesLost];
    const copyParts = [zoneViolations, ...perResource, copyTotals];
    const moved = leadersMoved(this.#cluster, places);
    const middle = hasLevelLeaders(objective) ? [moved, ...copyParts] : [...copyParts, moved];
    const copied = [copiesMade(this.#cluster, places), bytesCopied(this.#cluster, places)];
    return [...leaderParts(objective), ...middle, ...copied];
  }
}
