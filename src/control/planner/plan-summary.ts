import type { DecidedLayout, PassResult, WaitingRow } from '../../../placement/model/index.ts';

/**
 * The number of waiting shards and the first of them, for each reason code. The reasons are in the order of
 * their first occurrence.
 */
export type RowsByReason = ReadonlyMap<string, { readonly count: number; readonly first: WaitingRow }>;

/** The summary of a pass. Its size does not grow with the cluster. */
export interface PlanSummary extends Omit<PassResult, 'decided' | 'steps' | 'waiting' | 'findings'> {
  /** The layout to write, without its aims. */
  readonly decided: Omit<DecidedLayout, 'aims'> | null;
  /** How many steps the pass has. */
  readonly steps: number;
  readonly waiting: RowsByReason;
  readonly unplaceable: RowsByReason;
  readonly unspread: RowsByReason;
  /** Set if the pass needed a new layout, and went on without one. */
  readonly isPostponed?: true;
}

/**
 * Caches the grouping of a layout's findings. The lists may be long, and every pass returns the same lists.
 */
const grouped = new WeakMap<readonly WaitingRow[], RowsByReason>();

export function summarizePass(
  { decided, steps, waiting, findings, ...rest }: PassResult,
  isPostponed = false,
): PlanSummary {
  return {
    ...rest,
    ...(isPostponed && { isPostponed }),
    decided: decided && { header: decided.header, answers: decided.answers },
    steps: steps.length,
    waiting: byReason(waiting, once(findings.waiting)),
    unplaceable: once(findings.unplaceable),
    unspread: once(findings.unspread),
  };
}

function once(rows: readonly WaitingRow[]): RowsByReason {
  const found = grouped.get(rows) ?? byReason(rows, new Map());
  grouped.set(rows, found);
  return found;
}

function byReason(rows: readonly WaitingRow[], others: RowsByReason): RowsByReason {
  const found = new Map(others);
  for (const row of rows) {
    const { count = 0, first = row } = found.get(row.reason) ?? {};
    found.set(row.reason, { count: count + 1, first });
  }
  return found;
}
