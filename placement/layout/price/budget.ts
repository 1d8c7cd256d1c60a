// Keeps a layout within `copyBudget` and `copyBudgetBytes`. The result has every needed copy, and then the
// optional copies of the full layout that gain most (a greedy knapsack). Each copy is part of the full
// layout, so none is wasted, and the next layout finds the rest.
// Example: a drain needs 30 copies, and balance needs 492 more. A budget of 100 leaves 70 for the most uneven
// resources.
import { isOutdated, type Cost } from '../../model/index.ts';
import type { LayoutInput } from '../input/input.ts';
import { NONE, type Places } from '../input/sets.ts';
import type { Draft } from '../rules/draft.ts';
import { leadersAmong } from '../rules/hand-overs.ts';
import { compareObjectives, copyParts, countNewCopies } from '../rules/objective.ts';
import type { Targets } from '../rules/targets.ts';
import { withoutOptional, type CopyMove } from './optional.ts';

/**
 * Up to this many candidate moves, each round takes only the best move. With more candidates, a round spends
 * up to half of the remaining budget, to save time.
 */
const MOST_TAKEN_SINGLY = 200;
/**
 * Each move lowers what the next move gains in the totals. A move of a batch is still made if its gain has
 * fallen by at most this fraction.
 */
const LEEWAY = 0.25;

export const NO_BUDGET: Cost = { copies: Infinity, bytes: Infinity };

/** Returns the budget that is left for new copies, after the copies in flight. */
export function remainingBudget({ snapshot, shards, moves }: LayoutInput): Cost {
  const { policy, layout, events } = snapshot;
  const budget = { copies: policy.copyBudget ?? Infinity, bytes: policy.copyBudgetBytes ?? Infinity };
  const flying = [...moves].filter(([, { copied }]) => copied).map(([s]) => shards.sizes[s]!);
  const left = less(budget, { copies: flying.length, bytes: flying.reduce((sum, size) => sum + size, 0) });
  if (layout?.deferred === undefined || isOutdated(events)) return left;
  // The standing layout has already spent the budget. A routine event, such as new loads, must not grant the
  // budget again, so only what is still aimed at may be spent.
  const aimed = { copies: 0, bytes: 0 };
  shards.rows.forEach((row, s) => {
    const copies = row?.aim?.replicas.filter((id) => !row.replicas.includes(id)).length ?? 0;
    aimed.copies += copies;
    aimed.bytes += copies * shards.sizes[s]!;
  });
  return {
    copies: Math.min(left.copies, aimed.copies),
    bytes: left.bytes === Infinity ? Infinity : aimed.bytes,
  };
}

/**
 * Returns the number and the bytes of the copies that a layout makes. An unknown size counts as the median
 * size.
 */
export function measureCopies(cluster: LayoutInput, { copies }: Places): Cost {
  const cost = { copies: 0, bytes: 0 };
  cluster.shards.sizes.forEach((size, s) => {
    const made = countNewCopies(cluster, copies, s);
    cost.copies += made;
    cost.bytes += made * size;
  });
  return cost;
}

export function less(cost: Cost, part: Cost): Cost {
  return { copies: Math.max(0, cost.copies - part.copies), bytes: Math.max(0, cost.bytes - part.bytes) };
}

export function isWithin(cost: Cost, budget: Cost): boolean {
  return cost.copies <= budget.copies && cost.bytes <= budget.bytes;
}

/**
 * Returns the part of a layout that the budget pays for, with the most balanced leaders that its copies
 * allow.
 */
export function withinBudget(cluster: LayoutInput, targets: Targets, whole: Places, budget: Cost): Places {
  const { draft, optional } = withoutOptional(cluster, targets, whole);
  if (optional.length === 0) return whole;
  const needed = draft.copies.clone();
  const spent = measureCopies(cluster, draft);
  // If the needed copies alone exceed the budget, no optional copy is made, not even of an empty shard.
  if (isWithin(spent, budget)) spend(draft, optional, less(budget, spent));
  const { copies } = draft;
  const leader = leadersAmong(cluster, targets, copies);
  leader.forEach((b, s) => {
    if (
      b === whole.leader[s]
        ? copies.has(s, b) || b === NONE
        : copies.has(s, b) && cluster.pool(s).live[b] === 1
    )
      return;
    // None of the affordable copies can lead the shard. If the current leader can stay, all moves of the
    // shard wait. Otherwise all of them are made.
    const canWait = needed.has(s, b) && cluster.pool(s).live[b] === 1;
    copies.set(s, (canWait ? needed : whole.copies).of(s));
    leader[s] = canWait ? b : whole.leader[s]!;
  });
  return { leader, copies };
}

/** Makes moves, the largest gain first, as long as the budget lasts. */
function spend(draft: Draft, moves: readonly CopyMove[], budget: Cost): void {
  const { change, cluster, targets } = draft;
  const most = { copies: change.copies + budget.copies, bytes: change.bytes + budget.bytes };
  const sizeOf = ({ position }: CopyMove): number => cluster.shards.sizes[draft.shardOf[position]!]!;
  const isAffordable = (move: CopyMove): boolean =>
    draft.copies.broker[move.position] !== move.to &&
    change.copies < most.copies &&
    change.bytes + sizeOf(move) <= most.bytes;
  const fits = ({ to }: CopyMove): boolean => draft.copiesOn(to) < targets.cap[to]!;
  const weightOf = (move: CopyMove): number => (budget.bytes === Infinity ? 1 : 1 + sizeOf(move));
  /**
   * Ranks a move by its change to the objective; lower is better. Under a budget in bytes, the change is
   * divided by the size of the shard.
   */
  const rankOf = (move: CopyMove): number[] => changeBy(draft, move).map((part) => part / weightOf(move));
  for (let left = moves.filter(isAffordable); ; left = left.filter(isAffordable)) {
    const ranked = left.filter(fits).map((move) => ({ move, rank: rankOf(move) }));
    const [best] = ranked.sort((a, b) => compareObjectives(a.rank, b.rank));
    if (best === undefined) return;
    draft.move(best.move.position, best.move.to);
    if (ranked.length <= MOST_TAKEN_SINGLY) continue;
    const half = { copies: (most.copies - change.copies) / 2, bytes: (most.bytes - change.bytes) / 2 };
    let bytes = 0;
    const batch = ranked.filter(
      ({ move }, i) => i <= Math.min(half.copies, ranked.length / 2) && (bytes += sizeOf(move)) <= half.bytes,
    );
    // Near the end, a move gains almost nothing in the totals, so a relative leeway is not enough. This
    // absolute leeway allows each broker a few copies.
    const some = (LEEWAY * batch.length) / cluster.brokers.open.length;
    for (const { move, rank } of batch) {
      const at = rank.length - (targets.tradesZones ? 2 : 1);
      const totals = rank[at]!;
      const enough = rank.with(at, totals + LEEWAY * Math.abs(totals) + some / weightOf(move));
      if (isAffordable(move) && fits(move) && compareObjectives(rankOf(move), enough) <= 0)
        draft.move(move.position, move.to);
    }
  }
}

/** Returns how the move would change each part of the objective that depends on copies. */
function changeBy(draft: Draft, { position, to }: CopyMove): number[] {
  const from = draft.copies.broker[position]!;
  const before = copyParts(draft.targets, draft.change);
  draft.move(position, to);
  const after = copyParts(draft.targets, draft.change);
  draft.move(position, from);
  return after.map((part, i) => part - before[i]!);
}
