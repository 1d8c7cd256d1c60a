// Takes a layout by count through the stages that weigh its copies: level disks, the budget, and `sizeTolerance`.
// Example: a join needs 100 copies, and the budget is 120. The other 20 may relieve the fullest broker.
import { storedBytes, type Cost } from '../../model/index.ts';
import { levelDisks, relieveDisks } from '../disks/stage.ts';
import type { LayoutInput } from '../input/input.ts';
import { bytesCopied, copiesMade, type Places } from '../rules/objective.ts';
import type { Targets } from '../rules/targets.ts';
import { defersBalance } from '../rules/whole-sets.ts';
import { budgetOf, costOf, isWithin, less, NO_BUDGET, withinBudget } from './budget.ts';

export interface Weighed {
  /** The very object that was given, if nothing has changed. */
  readonly places: Places;
  /** Whether the budget has cut copies that the counts ask for. */
  readonly isCut: boolean;
  /** What the budget leaves for later layouts, if anything. */
  readonly deferred?: Cost;
}

export function weighCopies(cluster: LayoutInput, targets: Targets, counted: Places): Weighed {
  const levelled = levelDisks(cluster, targets, counted);
  const relieved = (most: Cost): Places =>
    defersBalance(cluster) ? levelled : relieveDisks(cluster, targets, levelled, most);
  const whole = relieved(NO_BUDGET);
  const budget = budgetOf(cluster);
  if (isWithin(NO_BUDGET, budget) || isWithin(costOf(cluster, whole), budget))
    return { places: whole, isCut: false };
  const cost = costOf(cluster, levelled);
  const isCut = !isWithin(cost, budget);
  // The two copies of an exchange belong together, so the search for them keeps to the budget itself.
  const places = isCut ? withinBudget(cluster, targets, levelled, budget) : relieved(less(budget, cost));
  const [all, paid] = [whole, places].map((each) => ({
    copies: copiesMade(cluster, targets, each),
    bytes: bytesCopied(cluster, each),
  }));
  const { copies, bytes } = less(all!, paid!);
  return { places, isCut, ...(copies > 0 && { deferred: { copies, bytes: storedBytes(bytes) } }) };
}
