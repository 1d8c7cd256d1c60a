import { MAX_MEASURED_SHARDS, type Command, type MeasuredRow } from '../../command/index.ts';
import type { Timer } from '../../platform/clock.ts';
import { inSlices } from '../../platform/slices.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { sleep } from '../../platform/waits.ts';
import type { LoadReportMessage } from '../../protocol/index.ts';
import { assignmentWithId } from '../../state/index.ts';
import { DEFAULT_LOAD_WINDOW_MS } from '../leases/timings.ts';
import type { ControlOptions } from '../options.ts';
import { LoadBook, reportIntervalMs } from './book.ts';
import { survey, type NewLoad } from './survey.ts';
import type { Span } from './trend.ts';

/** The pause between two entries of a round, ms. */
export const ENTRY_PAUSE_MS = 100;

interface LoadRecorderOptions extends Omit<ControlOptions, 'planner'> {
  /** Proposes a command for this leader's term only. */
  readonly propose: (command: Command) => Promise<unknown>;
  /** Called after each round that has proposed something. */
  readonly onWritten: () => void;
}

/** What one round writes to a row. */
interface Change {
  readonly measured: MeasuredRow;
  readonly load?: NewLoad;
}

/**
 * Takes the reports of load and size, and writes lasting changes to the log in rounds. When a report suggests
 * a change, a round checks whether a write is due. The round writes half a window later, so that it includes
 * every shard of the same shift in traffic and causes only one layout. Two writes are at least a window
 * apart.
 */
export class LoadRecorder {
  readonly #options: LoadRecorderOptions;
  readonly #windowMs: number;
  readonly #book: LoadBook;
  #isInRound = false;
  /** The timer of a round that is waiting to write, if there is one. */
  #timer: Timer | null = null;
  #notBeforeMs = -Infinity;
  #isClosed = false;

  constructor(options: LoadRecorderOptions) {
    this.#options = options;
    this.#windowMs = options.timings.loadWindowMs ?? DEFAULT_LOAD_WINDOW_MS;
    this.#book = new LoadBook(this.#windowMs);
  }

  /** How often brokers should report, ms. */
  get reportMs(): number {
    return reportIntervalMs(this.#windowMs);
  }

  /** Takes a broker's report of loads and sizes. Shards that the broker does not lead are ignored. */
  note(broker: string, loads: readonly LoadReportMessage[]): void {
    const { node, clock } = this.#options;
    const nowMs = clock.now();
    let isSuspected = false;
    for (const report of loads) {
      const row = assignmentWithId(node.state, report.shard);
      if (row?.leader === broker && this.#book.note(row, report, nowMs)) isSuspected = true;
    }
    if (isSuspected && !this.#isInRound && !this.#isClosed) unawaited(this.#round());
  }

  forget(shard: string, renamedTo?: string): void {
    this.#book.forget(shard, renamedTo);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
  }

  async #round(): Promise<void> {
    const { clock, log } = this.#options;
    const writeAtMs = Math.max(clock.now() + this.#windowMs / 2, this.#notBeforeMs);
    this.#isInRound = true;
    try {
      const span = await this.#dueSpan();
      await this.#waitUntil(writeAtMs);
      const changes = await this.#changes(span);
      if (changes.length === 0) return;
      await this.#write(changes, span).finally(this.#options.onWritten);
      log.info({ shards: changes.length }, 'loads and sizes written');
      this.#notBeforeMs = clock.now() + this.#windowMs;
    } catch (error) {
      // No retry is needed, because the next report makes the unwritten changes due again.
      if (!this.#isClosed) log.warn({ error: String(error) }, 'could not write loads and sizes');
    } finally {
      this.#isInRound = false;
    }
  }

  /** Resolves at the given time. If the recorder is closed, it never resolves, which ends the round. */
  #waitUntil(atMs: number): Promise<void> {
    const { clock } = this.#options;
    return new Promise((resolve) => {
      if (!this.#isClosed) this.#timer = clock.setTimeout(resolve, Math.max(0, atMs - clock.now()));
    });
  }

  /** Returns the shortest span in which some shard is due a new load, or `null`. */
  async #dueSpan(): Promise<Span | null> {
    for (const span of this.#book.takeSuspectedSpans())
      if ((await this.#survey(span)).length > 0) return span;
    return null;
  }

  #survey(span: Span): Promise<NewLoad[]> {
    const { node, clock } = this.#options;
    return survey(span, { state: node.state, book: this.#book, clock });
  }

  /**
   * Returns the changes to write, with the loads that are due at the end. The last entry then asks for a
   * layout, and a round that is cut short leaves a due load that starts the next round.
   */
  async #changes(span: Span | null): Promise<Change[]> {
    const { node, clock } = this.#options;
    const loads = new Map<string, NewLoad>();
    await inSlices(span === null ? [] : await this.#survey(span), clock, (each) =>
      loads.set(each.row.shard, each),
    );
    const nowMs = clock.now();
    const sizes: Change[] = [];
    const along: Change[] = [];
    const due: Change[] = [];
    await inSlices(node.state.assignments.list(), clock, (row) => {
      const sizeBytes = this.#book.newSizeBytes(row, nowMs);
      const load = loads.get(row.shard);
      const measured = {
        shard: row.shard,
        ...(load && { load: load.load }),
        ...(sizeBytes !== undefined && { sizeBytes }),
      };
      if (load !== undefined) (load.isDue ? due : along).push({ measured, load });
      else if (sizeBytes !== undefined) sizes.push({ measured });
    });
    return [...sizes, ...along, ...due];
  }

  async #write(changes: readonly Change[], span: Span | null): Promise<void> {
    const { clock, propose } = this.#options;
    const nowMs = clock.now();
    for (let at = 0; at < changes.length; at += MAX_MEASURED_SHARDS) {
      if (at > 0) await sleep(clock, ENTRY_PAUSE_MS);
      const part = changes.slice(at, at + MAX_MEASURED_SHARDS);
      const shards = part.map(({ measured }) => measured);
      await propose({ type: 'setMeasures', shards, last: at + part.length === changes.length });
      for (const { load } of part) if (load && span) this.#book.noteWrite(load.row, load.load, span, nowMs);
    }
  }
}
