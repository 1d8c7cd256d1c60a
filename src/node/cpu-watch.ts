import type { Clock } from '../platform/clock.ts';
import type { Logger } from '../platform/logging/logger.ts';
import { LATE_TURN_MS } from '../platform/net/limits/one-per-turn.ts';
import { ResettableTimer } from '../platform/resettable-timer.ts';

/** No multiple of the 100 ms in which Linux limits a container, or every sample would fall on the same part of them. */
export const SAMPLE_EVERY_MS = 430;
/** About ten seconds. A single stall, however long, is one sample. */
export const SAMPLES = 24;
/** A shortage begins when this part of the samples is late, and ends below the second. */
const LATE_PART = { begins: 0.5, ends: 0.25 };
/** Two harmful samples at most this many apart are a shortage too: leases would end before half of the samples were late. */
const HARMFUL_APART = 2;

/** `harmful`: late while heartbeats were slow. */
type Sample = 'onTime' | 'late' | 'harmful';

/** Whether a member's main thread gets the CPU that its work needs. */
export interface CpuStatus {
  /** The part of the latest timers that ran late, from 0 to 1. */
  readonly latePart: number;
  readonly isShort: boolean;
}

/** Measures how often this process runs a timer late. Logs when a shortage of CPU starts or ends. */
export class CpuWatch {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #timer: ResettableTimer;
  readonly #areHeartbeatsSlow: (lateMs: number) => boolean;
  /** The latest, the oldest first. */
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
