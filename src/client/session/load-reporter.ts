import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { LoadReportMessage } from '../../protocol/index.ts';

/** A shard that this process serves. */
export interface MeasuredShard {
  /**
   * Identifies the leadership. It must stay the same object for as long as the process leads the shard
   * without a break.
   */
  readonly leadership: object;
  readonly shard: string;
  readonly sizeBytes?: number | undefined;
}

interface LoadReporterOptions {
  readonly clock: Clock;
  readonly served: () => Iterable<MeasuredShard>;
  readonly send: (loads: readonly LoadReportMessage[]) => Promise<void>;
  /** Called once for each cause for which the cluster refuses the values. */
  readonly onRefused: (error: EvenkeelError) => void;
}

/**
 * Counts the work on each shard, and reports it as a rate at the interval that the cluster asks for. It reports only
 * shards that it has served for a whole interval, so a hand-over does not look like a drop in traffic.
 */
export class LoadReporter {
  readonly #options: LoadReporterOptions;
  /** The work that each leadership has counted since `#sinceMs`. */
  #counts = new Map<object, { amount: number }>();
  #sinceMs = 0;
  #intervalMs: number | undefined;
  readonly #timer: ResettableTimer;
  #refusal = '';
  #isClosed = false;

  constructor(options: LoadReporterOptions) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
  }

  add(leadership: object, amount: number): void {
    const count = this.#counts.get(leadership);
    if (count !== undefined) count.amount += amount;
  }

  /**
   * Takes the report interval, `loadReportMs`, from each heartbeat's answer. Without one, the cluster wants
   * no reports.
   */
  beat(intervalMs: number | undefined): void {
    this.#intervalMs = intervalMs;
    if (!this.#timer.isSet) this.#turn();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.clear();
  }

  #turn(): void {
    if (this.#isClosed || this.#intervalMs === undefined) return;
    this.#timer.set(() => this.#turn(), this.#intervalMs);
    const loads = this.#takeLoads();
    if (loads.length > 0) this.#options.send(loads).catch((error: unknown) => this.#failed(error));
  }

  /** Returns the rates of the interval that has just ended, and begins the next one. */
  #takeLoads(): LoadReportMessage[] {
    const nowMs = this.#options.clock.now();
    const seconds = (nowMs - this.#sinceMs) / 1_000;
    const counts = this.#counts;
    this.#counts = new Map();
    this.#sinceMs = nowMs;
    const loads: LoadReportMessage[] = [];
    for (const { leadership, shard, sizeBytes } of this.#options.served()) {
      this.#counts.set(leadership, { amount: 0 });
      const count = counts.get(leadership);
      if (count === undefined) continue;
      loads.push({ shard, load: count.amount / seconds, ...(sizeBytes !== undefined && { sizeBytes }) });
    }
    return loads;
  }

  /**
   * Handles a failed report. A lost report is not repeated, since the next one replaces it. A refusal of the
   * values is passed on once.
   */
  #failed(error: unknown): void {
    if (!(error instanceof EvenkeelError) || error.code !== 'invalid_argument') return;
    if (error.message !== this.#refusal) this.#options.onRefused(error);
    this.#refusal = error.message;
  }
}
