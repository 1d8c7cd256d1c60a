import type { Clock } from '../platform/clock.ts';
import type { Logger } from '../platform/logging/logger.ts';
import { LATE_TURN_MS } from '../platform/net/limits/one-per-turn.ts';
import { ResettableTimer } from '../platform/resettable-timer.ts';

/**
 * The time between two samples, ms. It is not a multiple of the 100 ms in which Linux throttles a container,
 * or all samples would hit the same phase.
 */
export const SAMPLE_EVERY_MS = 430;
/**
 * How many samples are kept, which covers about ten seconds. A single stall is one sample, however long it
 * is.
 */
export const SAMPLES = 24;
/**
 * A shortage of CPU begins when the first fraction of the samples is late, and ends when fewer than the
 * second are.
 */
const LATE_PART = { begins: 0.5, ends: 0.25 };
/**
 * Two harmful samples at most this many samples apart also count as a shortage. Leases would otherwise end
 * before half of the samples were late.
 */
const HARMFUL_APART = 2;

/** The result of one sample. `harmful` means that the timer was late while heartbeats were slow. */
type Sample = 'onTime' | 'late' | 'harmful';

/** Whether a member's main thread gets the CPU that its work needs. */
export interface CpuStatus {
  /** The fraction of the latest timers that ran late, from 0 to 1. */
  readonly latePart: number;
  readonly isShort: boolean;
}

/** Measures how often this process runs a timer late. Logs when a shortage of CPU starts or ends. */
export class CpuWatch {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #timer: ResettableTimer;
  readonly #areHeartbeatsSlow: (lateMs: number) => boolean;
  /** The latest samples, the oldest first. */
  readonly #samples: Sample[] = [];
  #status: CpuStatus = { latePart: 0, isShort: false };

  constructor(clock: Clock, logger: Logger, areHeartbeatsSlow: (lateMs: number) => boolean) {
    this.#areHeartbeatsSlow = areHeartbeatsSlow;
    this.#clock = clock;
    this.#logger = logger;
    this.#timer = new ResettableTimer(clock);
  }

  get status(): CpuStatus {
    return this.#status;
  }

  start(): void {
    const dueAtMs = this.#clock.now() + SAMPLE_EVERY_MS;
    this.#timer.set(() => {
      const lateMs = this.#clock.now() - dueAtMs;
      if (lateMs < LATE_TURN_MS) this.#note('onTime');
      else this.#note(this.#areHeartbeatsSlow(lateMs) ? 'harmful' : 'late');
      this.start();
    }, SAMPLE_EVERY_MS);
  }

  stop(): void {
    this.#timer.clear();
  }

  #note(sample: Sample): void {
    const samples = this.#samples;
    if (samples.push(sample) > SAMPLES) samples.shift();
    const latePart = samples.filter((each) => each !== 'onTime').length / SAMPLES;
    const isHarmful = samples.some(
      (each, i) => each === 'harmful' && samples.slice(i + 1, i + 1 + HARMFUL_APART).includes('harmful'),
    );
    const wasShort = this.#status.isShort;
    const isShort = isHarmful || latePart >= (wasShort ? LATE_PART.ends : LATE_PART.begins);
    this.#status = { latePart, isShort };
    if (isShort && !wasShort)
      this.#logger.warn(
        {},
        'this node lacks CPU: while it leads, leases are longer, and placement and failovers are slower',
      );
    if (wasShort && !isShort) this.#logger.info({}, 'this node has enough CPU again');
  }
}
