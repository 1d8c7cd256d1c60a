import type { LayoutHeader } from '../../../placement/model/index.ts';
import type { RowResult } from '../../command/index.ts';
import type { ControlLog } from '../options.ts';
import type { PlacementCommand } from '../placement-rows.ts';

/** Counters since the process started, for metrics. The keys are stable codes. */
export interface PassStats {
  passes: number;
  lastPassMs: number;
  failedPasses: number;
  /** By `<step>/<reason>`. */
  readonly accepted: Map<string, number>;
  /** New layouts, by the first event that each answers. */
  readonly layouts: Map<string, number>;
  /** By refusal code. */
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

/** The rows of one write, by their result. */
export interface Totals {
  accepted: number;
  refused: number;
}

/** Adds the results of an entry to the metrics and to `totals`, and logs the first refusal: there may be thousands. */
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
