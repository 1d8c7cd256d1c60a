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
  // The current layout has already spent the budget. A routine event, such as new loads, must not grant the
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
  if (isWithin(spent, budget)) new Spender(draft, less(budget, spent)).spend(optional);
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

/** A move with its change to the objective at the time when it was ranked. Lower is better. */
interface RankedMove {
  readonly move: CopyMove;
  readonly rank: readonly number[];
}

/** Makes moves in a draft, the largest gain first, as long as a budget lasts. */
class Spender {
  readonly #draft: Draft;
  /** What the draft may cost in the end. */
  readonly #most: Cost;
  readonly #limitsBytes: boolean;

  constructor(draft: Draft, budget: Cost) {
    this.#draft = draft;
    this.#most = { copies: draft.change.copies + budget.copies, bytes: draft.change.bytes + budget.bytes };
    this.#limitsBytes = budget.bytes !== Infinity;
  }

  spend(moves: readonly CopyMove[]): void {
    let left = moves;
    for (;;) {
      left = left.filter((move) => this.#isAffordable(move));
      const ranked = left
        .filter((move) => this.#hasRoom(move))
        .map((move) => ({ move, rank: this.#rank(move) }))
        .sort((a, b) => compareObjectives(a.rank, b.rank));
      const best = ranked[0]?.move;
      if (best === undefined) return;
      this.#draft.move(best.position, best.to);
      // Ranking all moves again after each single one would take quadratic time.
      if (ranked.length > MOST_TAKEN_SINGLY) this.#makeBatch(this.#chooseBatch(ranked));
    }
  }

  /** Returns the best moves: at most half of all, for at most half of the remaining budget. */
  #chooseBatch(ranked: readonly RankedMove[]): RankedMove[] {
    const { change } = this.#draft;
    const mostMoves = Math.min((this.#most.copies - change.copies) / 2, ranked.length / 2);
    const mostBytes = (this.#most.bytes - change.bytes) / 2;
    const batch: RankedMove[] = [];
    let bytes = 0;
    for (const [i, entry] of ranked.entries()) {
      bytes += this.#size(entry.move);
      if (i > mostMoves || bytes > mostBytes) break;
      batch.push(entry);
    }
    return batch;
  }

  /** Makes each move of a batch, unless the moves before it have taken much of its gain away. */
  #makeBatch(batch: readonly RankedMove[]): void {
    const { cluster, targets } = this.#draft;
    // Near the end, a move gains almost nothing in the totals, so a relative leeway is not enough. This
    // absolute leeway allows each broker a few copies.
    const absoluteLeeway = (LEEWAY * batch.length) / cluster.brokers.open.length;
    for (const { move, rank } of batch) {
      if (!this.#isAffordable(move) || !this.#hasRoom(move)) continue;
      const totalsAt = rank.length - (targets.tradesZones ? 2 : 1);
      const totals = rank[totalsAt]!;
      const worstTotals = totals + LEEWAY * Math.abs(totals) + absoluteLeeway / this.#weight(move);
      if (compareObjectives(this.#rank(move), rank.with(totalsAt, worstTotals)) <= 0)
        this.#draft.move(move.position, move.to);
    }
  }

  /** Whether the move is still to be made, and the budget has enough left for it. */
  #isAffordable(move: CopyMove): boolean {
    const { copies, change } = this.#draft;
    const isMade = copies.broker[move.position] === move.to;
    return (
      !isMade && change.copies < this.#most.copies && change.bytes + this.#size(move) <= this.#most.bytes
    );
  }

  #hasRoom({ to }: CopyMove): boolean {
    return this.#draft.copiesOn(to) < this.#draft.targets.cap[to]!;
  }

  /** Returns the move's change to the objective. Under a budget in bytes, that is the change for each byte. */
  #rank(move: CopyMove): number[] {
    const weight = this.#weight(move);
    return changeBy(this.#draft, move).map((part) => part / weight);
  }

  #weight(move: CopyMove): number {
    return this.#limitsBytes ? 1 + this.#size(move) : 1;
  }

  #size({ position }: CopyMove): number {
    return this.#draft.cluster.shards.sizes[this.#draft.shardOf[position]!]!;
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
