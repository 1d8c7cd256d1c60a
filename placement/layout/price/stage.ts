// The budget stage of a layout. It cuts the layout's copies down to the budget, and spends what is left of
// the budget on `sizeTolerance`.
// Example: a join needs 100 copies, and the budget is 120. The other 20 copies may relieve the fullest
// broker.
import { storedBytes, type Cost } from '../../model/index.ts';
import { relieveDisks } from '../disks/stage.ts';
import type { Places } from '../input/sets.ts';
import { bytesCopied, copiesMade } from '../rules/objective.ts';
import { defersBalance } from '../rules/whole-sets.ts';
import { withOtherCopies, type Stage } from '../stage.ts';
import { remainingBudget, measureCopies, isWithin, less, NO_BUDGET, withinBudget } from './budget.ts';

export const keepToBudget: Stage = (cluster, targets, given) => {
  const balanced = given.places;
  const relieved = (most: Cost): Places =>
    defersBalance(cluster) ? balanced : relieveDisks(cluster, targets, balanced, most);
  const whole = relieved(NO_BUDGET);
  const budget = remainingBudget(cluster);
  if (isWithin(NO_BUDGET, budget) || isWithin(measureCopies(cluster, whole), budget))
    return withOtherCopies(given, whole);
  const cost = measureCopies(cluster, balanced);
  const isCut = !isWithin(cost, budget);
  // The two copies of an exchange belong together, so exchanges cannot be cut afterwards. The search for them
  // is given the remaining budget instead.
  const places = isCut ? withinBudget(cluster, targets, balanced, budget) : relieved(less(budget, cost));
  const [all, paid] = [whole, places].map((each) => ({
    copies: copiesMade(cluster, targets, each),
    bytes: bytesCopied(cluster, each),
  }));
  const { copies, bytes } = less(all!, paid!);
  // The leaders of a cut layout were chosen for its copies. But the layout is less balanced than the lower
  // bound of copies assumes, so that bound is dropped.
  const kept = isCut
    ? { places, proofs: { ...given.proofs, fewestCopies: 0, leadersFit: true } }
    : withOtherCopies(given, places);
  return { ...kept, ...(copies > 0 && { deferred: { copies, bytes: storedBytes(bytes) } }) };
};
