// Under caps, tries leaders that move as rarely as the best, but suit the copies better.
// Example: b1 hands b2 one of two shards, and b2 has a copy of neither. A flow of copies that may ignore leaders shows
// which of them b2 should get a copy of anyway. Handing that one over saves a copy.
import { hasLevelLeaders } from '../../model/index.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import { NONE, type Places } from '../input/sets.ts';
import type { Attempts } from './attempts.ts';
import { capsAlone, fitsInTheEnd } from './caps.ts';
import type { CopyTerms } from './copies.ts';
import { copyParts, objectiveOf } from './objective.ts';
import type { Targets } from './targets.ts';
import { onlyWaits } from './whole-sets.ts';

/** How often a small cluster tries other leaders for the sake of its copies. */
const TRIES = { toSave: 4, toBalance: 12 };
/** The most shards of all tries together: a lost leader waits for them. */
const MOST_SHARDS = 600;

/** Tries other destinations for the leaderships that move anyway. */
export function saveCopies(attempts: Attempts): void {
  const today = attempts.cluster.leader;
  const termsOf = (leader: Int32Array): CopyTerms => ({ leader, isLoose: (s) => leader[s] !== today[s] });
  steer(attempts, attempts.targets, termsOf, TRIES.toSave);
}

/** If leaders keep the copies from balance, tries to move other leaderships instead. */
export function balanceCopies(attempts: Attempts): void {
  const { cluster, targets } = attempts;
  const objective = objectiveOf(cluster, targets, attempts.best);
  if (copyParts(targets, objective).every((part) => part === 0)) return;
  steer(attempts, targets, (leader) => insisting(cluster, leader), TRIES.toBalance);
  // Leaders that end uneven claim no minimum, so more of them may move.
  if (hasLevelLeaders(objective)) return;
  const ideal = idealOf(attempts, targets, insisting(cluster, attempts.best.leader));
  if (attempts.isBetter(ideal))
    attempts.attempt({ penalty: (s, b) => (ideal.copies.has(s, b) ? 0 : Infinity) });
}

/** A missing copy is worse than uneven leaders, so a full broker leads only shards that it can afford to have. */
export function completeSets(attempts: Attempts): void {
  const { cluster, targets } = attempts;
  if (fitsInTheEnd(cluster, targets, attempts.best) || onlyWaits(cluster, attempts.best.leader)) return;
  steer(attempts, capsAlone(targets), (leader) => insisting(cluster, leader), TRIES.toBalance);
  const { best } = attempts;
  const counts = best.copies.tally(cluster.brokers.counts());
  const terms = insisting(cluster, best.leader, (b) => counts[b]! >= targets.cap[b]!);
  const ideal = idealOf(attempts, capsAlone(targets), terms);
  const total = ideal.copies.tally(cluster.brokers.counts());
  if (objectiveOf(cluster, targets, ideal).unmet >= objectiveOf(cluster, targets, best).unmet) return;
  attempts.bar = (s, b) => (ideal.copies.has(s, b) || total[b]! < targets.cap[b]! ? 0 : Infinity);
  attempts.attempt();
}

/**
 * Alternates between the two flows. A leader that the copies leave out costs more in each further attempt. One that is
 * chosen even so keeps its copy next time, if something is still to be gained then.
 */
function steer(
  attempts: Attempts,
  targets: Targets,
  termsOf: (leader: Int32Array) => CopyTerms,
  tries: number,
): void {
  const { shards, brokers, leader: today } = attempts.cluster;
  const mostTries = Math.min(tries, Math.floor(MOST_SHARDS / shards.count));
  if (mostTries === 0 || placesNothing(attempts.cluster)) return;
  const width = brokers.nowhere;
  const penalties = new Uint8Array(shards.count * width);
  const firm = new Set<number>();
  for (let tried = 0, { leader } = attempts.best; tried < mostTries; tried++) {
    if (leader.every((b, s) => b === today[s])) return;
    const terms = termsOf(leader);
    const isLoose = (s: number): boolean => !firm.has(s * width + terms.leader[s]!) && terms.isLoose!(s);
    const { copies } = idealOf(attempts, targets, { ...terms, isLoose });
    if (!attempts.isBetter({ leader, copies })) {
      if (firm.size === 0) return;
      firm.clear();
      continue;
    }
    leader.forEach((b, s) => b !== NONE && !copies.has(s, b) && penalties[s * width + b]!++);
    leader = attempts.attempt({
      penalty: (s, b) => penalties[s * width + b]! + (copies.has(s, b) ? 0 : 2),
    }).leader;
    if (terms.insists) leader.forEach((b, s) => b !== NONE && !copies.has(s, b) && firm.add(s * width + b));
  }
}

/** Terms under which a leader loses its copy only for the objective's sake. One that is on its way keeps it. */
function insisting(
  { moves }: LayoutInput,
  leader: Int32Array,
  mayLose = (_b: number): boolean => true,
): CopyTerms {
  return { leader, insists: true, isLoose: (s) => mayLose(leader[s]!) && moves.get(s)?.role !== 'leader' };
}

function idealOf(attempts: Attempts, targets: Targets, terms: CopyTerms): Places {
  return { leader: terms.leader, copies: attempts.chooseCopies(targets, terms) };
}

/** Whether the layout was made only to place new shards, and none fits yet. Nobody will walk to it. */
function placesNothing({ keepsLeaders, shards, state, reserved }: LayoutInput): boolean {
  return (
    keepsLeaders && state.every((own, s) => own === IDLE || reserved.has(s) || shards.rows[s] !== undefined)
  );
}
