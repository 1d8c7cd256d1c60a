// Under caps, tries other leaders that need no more hand-overs than the best leaders, but suit the copies
// better.
// Example: b1 hands b2 one of two shards, and b2 has a copy of neither. A flow of copies that may ignore the
// leaders shows which of the two shards b2 should get a copy of anyway. Handing that shard over saves a copy.
import { hasBalancedLeaders } from '../../model/index.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import { NONE, type Places } from '../input/sets.ts';
import type { Attempts } from './attempts.ts';
import { capsAlone, fitsInTheEnd } from './caps.ts';
import type { CopyTerms } from './copies.ts';
import { copyParts, measureObjective } from './objective.ts';
import type { Targets } from './targets.ts';
import { onlyWaits } from './whole-sets.ts';

/** How many other sets of leaders a small cluster tries: to save copies, and to balance the copies. */
const TRIES = { toSave: 4, toBalance: 12 };
/**
 * Limits the number of tries times the number of shards, because a shard that has lost its leader waits for
 * all tries.
 */
const MOST_SHARDS = 600;

/** Tries other destinations for the leaderships that move anyway. */
export function saveCopies(attempts: Attempts): void {
  const today = attempts.cluster.leader;
  const termsOf = (leader: Int32Array): CopyTerms => ({ leader, isLoose: (s) => leader[s] !== today[s] });
  steer(attempts, attempts.targets, termsOf, TRIES.toSave);
}

/** If the choice of leaders keeps the copies from being balanced, tries to move other leaderships instead. */
export function steerToBalance(attempts: Attempts): void {
  const { cluster, targets } = attempts;
  const objective = measureObjective(cluster, targets, attempts.best);
  if (copyParts(targets, objective).every((part) => part === 0)) return;
  steer(attempts, targets, (leader) => insisting(cluster, leader), TRIES.toBalance);
  // If the leaders end unbalanced anyway, the layout claims no minimum of hand-overs, so more leaderships may
  // move.
  if (hasBalancedLeaders(objective) || !cluster.effort.allowsMore()) return;
  const ideal = chooseIdealCopies(attempts, targets, insisting(cluster, attempts.best.leader));
  if (attempts.isBetter(ideal))
    attempts.attempt({ penalty: (s, b) => (ideal.copies.has(s, b) ? 0 : Infinity) });
}

/**
 * Tries other leaders until every shard has all its copies. A missing copy is worse than unbalanced leaders,
 * so a full broker leads only shards that it has room for.
 */
export function completeSets(attempts: Attempts): void {
  const { cluster, targets } = attempts;
  if (fitsInTheEnd(cluster, targets, attempts.best) || onlyWaits(cluster, attempts.best.leader)) return;
  steer(attempts, capsAlone(targets), (leader) => insisting(cluster, leader), TRIES.toBalance);
  const { best } = attempts;
  const counts = best.copies.tally(cluster.brokers.counts());
  const terms = insisting(cluster, best.leader, (b) => counts[b]! >= targets.cap[b]!);
  const ideal = chooseIdealCopies(attempts, capsAlone(targets), terms);
  const total = ideal.copies.tally(cluster.brokers.counts());
  if (measureObjective(cluster, targets, ideal).unmet >= measureObjective(cluster, targets, best).unmet)
    return;
  attempts.bar = (s, b) => (ideal.copies.has(s, b) || total[b]! < targets.cap[b]! ? 0 : Infinity);
  attempts.attempt();
}

/**
 * Alternates between the two flows for up to `tries` rounds. A leader that the ideal copies leave out costs
 * more in each later round. A leader that is chosen despite that cost is guaranteed its copy in the next
 * round, as long as the result can still improve.
 */
function steer(
  attempts: Attempts,
  targets: Targets,
  termsOf: (leader: Int32Array) => CopyTerms,
  tries: number,
): void {
  const { shards, brokers, effort, leader: today } = attempts.cluster;
  const mostTries = Math.min(tries, Math.floor(MOST_SHARDS / shards.count));
  if (mostTries === 0 || placesNothing(attempts.cluster)) return;
  const width = brokers.nowhere;
  const penalties = new Uint8Array(shards.count * width);
  const firm = new Set<number>();
  for (let tried = 0, { leader } = attempts.best; tried < mostTries; tried++) {
    if (leader.every((b, s) => b === today[s]) || !effort.allowsMore()) return;
    const terms = termsOf(leader);
    const isLoose = (s: number): boolean => !firm.has(s * width + terms.leader[s]!) && terms.isLoose!(s);
    const { copies } = chooseIdealCopies(attempts, targets, { ...terms, isLoose });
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

/**
 * Returns terms under which a leader goes without a copy only if the objective gains by that. A leader whose
 * move is in flight always keeps its copy.
 */
function insisting(
  { moves }: LayoutInput,
  leader: Int32Array,
  mayLose = (_b: number): boolean => true,
): CopyTerms {
  return { leader, insists: true, isLoose: (s) => mayLose(leader[s]!) && moves.get(s)?.role !== 'leader' };
}

function chooseIdealCopies(attempts: Attempts, targets: Targets, terms: CopyTerms): Places {
  return { leader: terms.leader, copies: attempts.chooseCopies(targets, terms) };
}

/**
 * Whether the layout was made only to place new shards, and none of them fits yet. Such a layout is
 * discarded, so improving it is wasted work.
 */
function placesNothing({ keepsLeaders, shards, state, reserved }: LayoutInput): boolean {
  return (
    keepsLeaders && state.every((own, s) => own === IDLE || reserved.has(s) || shards.rows[s] !== undefined)
  );
}
