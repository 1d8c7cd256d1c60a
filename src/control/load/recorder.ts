import { MEASURES_SINCE } from '../../../placement/model/index.ts';
import { MAX_MEASURED_SHARDS, type Command, type MeasuredRow } from '../../command/index.ts';
import type { Timer } from '../../platform/clock.ts';
import { inSlices } from '../../platform/slices.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { sleep } from '../../platform/waits.ts';
import type { LoadReportMessage } from '../../protocol/index.ts';
import { assignmentWithId } from '../../state/index.ts';
import { DEFAULT_LOAD_WINDOW_MS } from '../brokers/timings.ts';
import type { ControlOptions } from '../options.ts';
import { LoadBook, reportIntervalMs } from './book.ts';

/** The pause between two entries of a round, ms. */
export const ENTRY_PAUSE_MS = 100;

interface LoadRecorderOptions extends Omit<ControlOptions, 'planner'> {
  /** Proposes in this leader's term only. */
  readonly propose: (command: Command) => Promise<unknown>;
  /** Called after each round that has proposed something. */
  readonly onWritten: () => void;
}

/**
 * Takes the reports of load and size, and writes the lasting changes to the log in rounds. A round begins half a window
 * after the first change is due, so that it has every shard of the same shift, and asks for one layout. Rounds are at
 * least a window apart.
 */
export class LoadRecorder {
  readonly #options: LoadRecorderOptions;
  readonly #windowMs: number;
  readonly #book: LoadBook;
  /** Set from the first change that is due until the end of its round. */
  #timer: Timer | null = null;
  #notBeforeMs = -Infinity;
  #isClosed = false;

  constructor(options: LoadRecorderOptions) {
    this.#options = options;
    this.#windowMs = options.timings.loadWindowMs ?? DEFAULT_LOAD_WINDOW_MS;
    this.#book = new LoadBook(this.#windowMs);
  }

  /** How often brokers should report, ms; `undefined` while the cluster's version cannot store the values. */
  get reportMs(): number | undefined {
    const { node } = this.#options;
    return node.state.clusterVersion < MEASURES_SINCE ? undefined : reportIntervalMs(this.#windowMs);
  }

  /** Takes a broker's report. It ignores the shards that the broker does not lead. */
  note(broker: string, loads: readonly LoadReportMessage[]): void {
    if (this.reportMs === undefined) return;
    const { node, clock } = this.#options;
    const nowMs = clock.now();
    let isDue = false;
    for (const report of loads) {
      const row = assignmentWithId(node.state, report.shard);
      if (row?.leader === broker && this.#book.note(row, report, nowMs)) isDue = true;
    }
    if (!isDue || this.#timer !== null || this.#isClosed) return;
    const waitMs = Math.max(this.#windowMs / 2, this.#notBeforeMs - nowMs);
    this.#timer = clock.setTimeout(() => unawaited(this.#round()), waitMs);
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
    try {
      const changes = await this.#changes();
      if (changes.length === 0) return;
      await this.#write(changes).finally(this.#options.onWritten);
      log.info({ shards: changes.length }, 'loads and sizes written');
      this.#notBeforeMs = clock.now() + this.#windowMs;
    } catch (error) {
      // The next report makes the rest due again.
      if (!this.#isClosed) log.warn({ error: String(error) }, 'could not write loads and sizes');
    } finally {
      this.#timer = null;
    }
  }

  /**
   * Returns the loads that are due last. So the last entry asks for a layout, and a round that is cut short leaves a load
   * that makes the next round due.
   */
  async #changes(): Promise<MeasuredRow[]> {
    const { node, clock } = this.#options;
    const rows = node.state.assignments.list();
    const options = { withLoad: false, nowMs: clock.now() };
    await inSlices(rows, clock, (row) => (options.withLoad ||= this.#book.hasNewLoad(row, options.nowMs)));
    const sizes: MeasuredRow[] = [];
    const along: MeasuredRow[] = [];
    const due: MeasuredRow[] = [];
    await inSlices(rows, clock, (row) => {
      const change = this.#book.change(row, options);
      if (change === null) return;
      if (change.load === undefined) sizes.push(change);
      else (this.#book.hasNewLoad(row, options.nowMs) ? due : along).push(change);
    });
    return [...sizes, ...along, ...due];
  }

  async #write(changes: readonly MeasuredRow[]): Promise<void> {
    for (let at = 0; at < changes.length; at += MAX_MEASURED_SHARDS) {
      if (at > 0) await sleep(this.#options.clock, ENTRY_PAUSE_MS);
      const shards = changes.slice(at, at + MAX_MEASURED_SHARDS);
      await this.#options.propose({
        type: 'setMeasures',
        shards,
        last: at + shards.length === changes.length,
      });
    }
  }
}
