import type { DecidedLayout, PassResult, WaitingRow } from '../../../placement/model/index.ts';
import type { LastLayout, Run } from '../../../placement/plan/index.ts';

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
  /** Set if the pass needs a new layout. */
  readonly needsLayout?: true;
  /** Present if a layout was computed. */
  readonly laidOut?: LaidOut;
}

/** What the passes must know of a layout, and what it has found. */
export interface LaidOut extends Pick<PlanSummary, 'waiting' | 'unplaceable' | 'unspread'> {
  readonly last: LastLayout;
}

export function summarizePass({ result, needsLayout }: Pick<Run, 'result' | 'needsLayout'>): PlanSummary {
  const { decided, steps, waiting, findings, ...rest } = result;
  return {
    ...rest,
    ...(needsLayout && { needsLayout }),
    decided: decided && { header: decided.header, answers: decided.answers },
    steps: steps.length,
    waiting: byReason([...findings.waiting, ...waiting]),
    unplaceable: byReason(findings.unplaceable),
    unspread: byReason(findings.unspread),
  };
}

export function summarizeLayout(run: Run, last: LastLayout): PlanSummary {
  const summary = summarizePass(run);
  const { unplaceable, unspread } = summary;
  return {
    ...summary,
    laidOut: { last, waiting: byReason(run.result.findings.waiting), unplaceable, unspread },
  };
}

/** Adds to the summary of a pass what only a layout finds, such as the shards that fit nowhere. */
export function withFindings(summary: PlanSummary, found: LaidOut): PlanSummary {
  const waiting = new Map(found.waiting);
  for (const [reason, { count, first }] of summary.waiting) {
    const known = waiting.get(reason);
    waiting.set(reason, { count: count + (known?.count ?? 0), first: known?.first ?? first });
  }
  return { ...summary, waiting, unplaceable: found.unplaceable, unspread: found.unspread };
}

function byReason(rows: readonly WaitingRow[]): RowsByReason {
  const found = new Map<string, { count: number; first: WaitingRow }>();
  for (const row of rows) {
    const { count = 0, first = row } = found.get(row.reason) ?? {};
    found.set(row.reason, { count: count + 1, first });
  }
  return found;
}
