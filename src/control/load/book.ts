import type { Measures } from '../../../placement/model/index.ts';
import type { MeasuredRow } from '../../command/index.ts';
import { ShardMap, type AssignmentRow } from '../../state/index.ts';
import { REPORTS_PER_WINDOW, Trend } from './trend.ts';

/** After this many windows without a report, the earlier reports of a shard are too old to count. */
const STALE_WINDOWS = 3;

interface Reported {
  readonly trend: Trend;
  /** A report that comes earlier is ignored, so that a broker cannot shorten the window by reporting more often. */
  notBeforeMs: number;
}

/** The time between two reports of a shard, ms. */
export function reportIntervalMs(windowMs: number): number {
  return Math.ceil(windowMs / REPORTS_PER_WINDOW);
}

/**
 * The loads and sizes that shard leaders have reported to this Raft leader. The reports of a shard continue across a
 * hand-over. A new Raft leader starts without any, so the rows keep their values.
 */
export class LoadBook {
  readonly #shards = new ShardMap<Reported>();
  readonly #intervalMs: number;
  readonly #staleMs: number;

  constructor(windowMs: number) {
    this.#intervalMs = reportIntervalMs(windowMs);
    this.#staleMs = STALE_WINDOWS * windowMs;
  }

  /** Takes a report by the row's leader. Returns whether the row should get a new value. */
  note(row: AssignmentRow, report: Measures, nowMs: number): boolean {
    let known = this.#fresh(row, nowMs);
    if (known === undefined) {
      // A shard that has never had traffic or records takes no memory.
      if (!report.load && !report.sizeBytes && !row.load && !row.sizeBytes) return false;
      known = { trend: new Trend(), notBeforeMs: nowMs - this.#intervalMs / 2 };
      this.#shards.set(row.shard, known);
    }
    if (nowMs < known.notBeforeMs) return false;
    known.notBeforeMs = Math.max(known.notBeforeMs + this.#intervalMs, nowMs + this.#intervalMs / 2);
    const { trend } = known;
    trend.note(report, row);
    return trend.newLoad(row) !== undefined || trend.newSizeBytes(row) !== undefined;
  }

  hasNewLoad(row: AssignmentRow, nowMs: number): boolean {
    return this.#fresh(row, nowMs)?.trend.newLoad(row) !== undefined;
  }

  /** Returns what to write to the row, if anything. */
  change(row: AssignmentRow, options: { withLoad: boolean; nowMs: number }): MeasuredRow | null {
    const trend = this.#fresh(row, options.nowMs)?.trend;
    const load = options.withLoad ? trend?.newLoadAlong(row) : undefined;
    const sizeBytes = trend?.newSizeBytes(row);
    if (load === undefined && sizeBytes === undefined) return null;
    return {
      shard: row.shard,
      ...(load !== undefined && { load }),
      ...(sizeBytes !== undefined && { sizeBytes }),
    };
  }

  forget(shard: string, renamedTo?: string): void {
    const known = this.#shards.get(shard);
    if (known !== undefined && renamedTo !== undefined) this.#shards.set(renamedTo, known);
    this.#shards.delete(shard);
  }

  #fresh({ shard }: AssignmentRow, nowMs: number): Reported | undefined {
    const known = this.#shards.get(shard);
    return known !== undefined && nowMs - known.notBeforeMs <= this.#staleMs ? known : undefined;
  }
}
