import type { Measures } from '../../../placement/model/index.ts';
import { ShardMap, type AssignmentRow } from '../../state/index.ts';
import { SizeTrend } from './size-trend.ts';
import { REPORTS_PER_WINDOW, SPANS, Trend, type Span } from './trend.ts';

/** After this many windows without a report, the earlier reports of a shard are too old to count. */
const STALE_WINDOWS = 3;

/** For each span, the blocks of a shard without traffic, which are all zero. */
const IDLE = new Map(SPANS.map((span) => [span, Array.from({ length: span.blocks }, () => 0)]));

interface Reported {
  readonly loads: Trend;
  readonly sizes: SizeTrend;
  /**
   * A report that comes before this time is ignored, so that a broker cannot shorten the window by reporting
   * more often.
   */
  notBeforeMs: number;
}

/** The time between two reports of a shard, ms. */
export function reportIntervalMs(windowMs: number): number {
  return Math.ceil(windowMs / REPORTS_PER_WINDOW);
}

/**
 * The loads and sizes that shard leaders have reported to this Raft leader. A shard's reports continue across
 * a hand-over. A new Raft leader starts without reports, and the rows keep their stored values meanwhile.
 */
export class LoadBook {
  readonly #shards = new ShardMap<Reported>();
  readonly #intervalMs: number;
  readonly #staleMs: number;
  /**
   * The time of the first report. Ticks count from this time, so that the blocks of all shards cover the same
   * periods.
   */
  #originMs: number | undefined;
  #suspected = new Set<Span>();

  constructor(windowMs: number) {
    this.#intervalMs = reportIntervalMs(windowMs);
    this.#staleMs = STALE_WINDOWS * windowMs;
  }

  /** Takes a report from the shard's leader. Returns whether the row may need a new load or size. */
  note(row: AssignmentRow, { load, sizeBytes }: Measures, nowMs: number): boolean {
    let known = this.#fresh(row, nowMs);
    if (known === undefined) {
      // A shard that has never had traffic or records is not tracked, to save memory.
      if (!load && !sizeBytes && !row.load && !row.sizeBytes) return false;
      const loads = new Trend(this.#tick(nowMs), !row.load);
      known = { loads, sizes: new SizeTrend(), notBeforeMs: nowMs - this.#intervalMs / 2 };
      this.#shards.set(row.shard, known);
    }
    if (nowMs < known.notBeforeMs) return false;
    known.notBeforeMs = Math.max(known.notBeforeMs + this.#intervalMs, nowMs + this.#intervalMs / 2);
    const { loads, sizes } = known;
    if (sizeBytes !== undefined) sizes.add(sizeBytes, row.sizeBytes);
    if (load !== undefined) loads.add(load, this.#tick(nowMs), row.load ?? 0);
    const changed = load === undefined ? [] : loads.changedSpans(row.load ?? 0);
    for (const span of changed) this.#suspected.add(span);
    return changed.length > 0 || sizes.newSizeBytes(row.sizeBytes) !== undefined;
  }

  /** Returns the spans in which some shard has seemed to change since the last call, the shortest first. */
  takeSuspectedSpans(): Span[] {
    const spans = SPANS.filter((span) => this.#suspected.has(span));
    this.#suspected = new Set();
    return spans;
  }

  /**
   * Returns the mean load in each block of a span, or `null` if those are not known. A shard without reports
   * and without a stored load counts as idle.
   */
  blocks(row: AssignmentRow, span: Span, nowMs: number): readonly number[] | null {
    const known = this.#fresh(row, nowMs);
    if (known !== undefined) return known.loads.blocks(span);
    return row.load ? null : IDLE.get(span)!;
  }

  /** Whether the span is long enough to show that the shard really has this new load. */
  believes(row: AssignmentRow, span: Span, load: number): boolean {
    return this.#shards.get(row.shard)?.loads.believes(span, row.load ?? 0, load) ?? true;
  }

  newSizeBytes(row: AssignmentRow, nowMs: number): number | undefined {
    return this.#fresh(row, nowMs)?.sizes.newSizeBytes(row.sizeBytes);
  }

  /**
   * Notes that a new load has been written for the shard.
   *
   * @param row The row as it was before the write.
   */
  noteWrite(row: AssignmentRow, load: number, span: Span, nowMs: number): void {
    this.#shards
      .get(row.shard)
      ?.loads.noteWrite({ from: row.load ?? 0, to: load, tick: this.#tick(nowMs), span });
  }

  forget(shard: string, renamedTo?: string): void {
    const known = this.#shards.get(shard);
    if (known !== undefined && renamedTo !== undefined) this.#shards.set(renamedTo, known);
    this.#shards.delete(shard);
  }

  #tick(nowMs: number): number {
    return Math.floor((nowMs - (this.#originMs ??= nowMs)) / this.#intervalMs);
  }

  #fresh({ shard }: AssignmentRow, nowMs: number): Reported | undefined {
    const known = this.#shards.get(shard);
    return known !== undefined && nowMs - known.notBeforeMs <= this.#staleMs ? known : undefined;
  }
}
