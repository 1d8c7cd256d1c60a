import type { BrokerLog, RunningCheck } from '../../client/kit/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { isSystemRefusal } from '../../platform/disk/errors.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { RecordStore } from './record-store.ts';

/** After each step the check rests this many times as long, so it uses a fifth of the time, unless it is hurried. */
const REST_PER_STEP = 4;
/** The longest rest, so that one pause of the machine does not put the check off for long, ms. */
const MAX_REST_MS = 5_000;
/** The check begins after this time, so that the broker registers and opens its shards first, ms. */
const FIRST_REST_MS = 1_000;
const LOG_EVERY_MS = 60_000;

interface BackgroundCheckOptions {
  readonly records: RecordStore;
  /** Verifies the store's files, and awaits `rest` after each. */
  readonly checkFiles: (rest: () => Promise<void>) => Promise<void>;
  readonly clock: Clock;
  readonly log: BrokerLog;
}

/**
 * Checks what a start from a checkpoint has left out, while the broker serves. No reader depends on it, since each read
 * verifies its own records. It finds damage in records that nobody reads, while other copies still have them.
 *
 * Only a failed read or checksum stops the broker. The check has no time limit, and skips what is trimmed meanwhile.
 */
export class BackgroundCheck implements RunningCheck {
  readonly passed: Promise<void>;
  readonly #options: BackgroundCheckOptions;
  readonly #timer: ResettableTimer;
  readonly #stopped = new AbortController();
  readonly #ended: Promise<void>;
  #wake = (): void => {};
  #isHurried = false;
  #stepBeganMs: number;
  #loggedAtMs: number;

  constructor(options: BackgroundCheckOptions) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
    this.#stepBeganMs = this.#loggedAtMs = options.clock.now();
    const run = this.#run();
    this.passed = new Promise((resolve) => void run.then(resolve, () => {}));
    this.#ended = run.catch(async (error: unknown) => {
      if (error !== this.#stopped.signal.reason) await options.records.failRead(error);
    });
  }

  setHurried(isHurried: boolean): void {
    if (isHurried === this.#isHurried) return;
    this.#isHurried = isHurried;
    if (!isHurried) return;
    this.#options.log.info({}, 'checking older records at full speed, because something waits for the check');
    this.#timer.clear();
    this.#wake();
  }

  /** Resolves once the step that is under way has ended. */
  stop(): Promise<void> {
    this.#stopped.abort();
    this.#timer.clear();
    this.#wake();
    return this.#ended;
  }

  async #run(): Promise<void> {
    const { records, checkFiles, clock, log } = this.#options;
    const beganMs = clock.now();
    this.#logProgress();
    await this.#rest(FIRST_REST_MS);
    // The files come first, because LevelDB may abort the process if it reads a damaged one.
    await checkFiles(this.#rest).catch((error: unknown) => {
      if (!isSystemRefusal(error)) throw error;
      log.warn({ error: String(error) }, 'could not check the files of the store; checking only its records');
    });
    for (const stored of [...records.logs.values()]) {
      while (stored.uncheckedRecords > 0) {
        await stored.checkNext();
        await this.#rest();
      }
    }
    log.info({ tookMs: Math.round(clock.now() - beganMs) }, 'checked all records');
  }

  readonly #rest = async (leastMs = 0): Promise<void> => {
    const { clock } = this.#options;
    const restMs = leastMs + Math.min(MAX_REST_MS, REST_PER_STEP * (clock.now() - this.#stepBeganMs));
    if (!this.#stopped.signal.aborted && !this.#isHurried)
      await new Promise<void>((resolve) => this.#timer.set((this.#wake = resolve), restMs));
    this.#stopped.signal.throwIfAborted();
    this.#stepBeganMs = clock.now();
    if (this.#stepBeganMs - this.#loggedAtMs >= LOG_EVERY_MS) this.#logProgress();
  };

  #logProgress(): void {
    const { records, clock, log } = this.#options;
    const recordsLeft = records.logs.values().reduce((sum, each) => sum + each.uncheckedRecords, 0);
    log.info({ recordsLeft }, 'checking older records in the background');
    this.#loggedAtMs = clock.now();
  }
}
