import type { LayoutHeader } from '../../../placement/model/index.ts';
import type { RowResult } from '../../command/index.ts';
import type { ControlLog } from '../options.ts';
import type { PlacementCommand } from '../placement-rows.ts';

/** Counters since the process started, for metrics. The keys are stable codes. */
export interface PassStats {
  passes: number;
  lastPassMs: number;
  failedPasses: number;
  /** The accepted steps, counted by `<step>/<reason>`. */
  readonly accepted: Map<string, number>;
  /** The new layouts, counted by the first event that each layout answers. */
  readonly layouts: Map<string, number>;
  /** The refused steps, counted by the code of the refusal. */
  readonly refused: Map<string, number>;
}

export function newPassStats(): PassStats {
  return {
    passes: 0,
    lastPassMs: 0,
    failedPasses: 0,
    accepted: new Map(),
    layouts: new Map(),
    refused: new Map(),
  };
}

export function countLayout(stats: PassStats, { because }: LayoutHeader): void {
  increment(stats.layouts, because[0]?.event ?? 'leader_needed');
}

/** How many rows of one write were accepted, and how many refused. */
export interface Totals {
  accepted: number;
  refused: number;
}

/**
 * Adds the results of an entry to the metrics and to `totals`. Only the first refusal is logged, because
 * there may be thousands.
 */
export function countRows(
  { stats, log }: { readonly stats: PassStats; readonly log: ControlLog },
  command: PlacementCommand,
  results: readonly RowResult[],
  totals: Totals,
): void {
  command.rows.forEach((row, i) => {
    const result = results[i];
    if (result === undefined) throw new Error(`${row.shard}: the entry was applied without its result`);
    if (result.result === 'accepted') {
      totals.accepted++;
      increment(stats.accepted, `${row.step}/${row.reason}`);
      return;
    }
    totals.refused++;
    increment(stats.refused, result.result);
    if (totals.refused > 1) return;
    const { shard, step } = row;
    log.warn({ shard, step, code: result.result, detail: result.detail }, 'placement row refused');
  });
}

function increment(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
