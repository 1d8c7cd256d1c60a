import type { Clock } from '../../platform/clock.ts';
import type { BrokerLog } from '../replica/log.ts';
import { judgeSpace, refusesAppends } from './storage/space.ts';
import type { BrokerStorage } from './storage/storage.ts';

/** A disk must be full for this long before the cluster is told, ms. A compaction takes space for a moment. */
const FULL_MS = 1_000;

const TEXTS = {
  ok: 'the disk has enough space again',
  low: 'the disk is short of space: enlarge it or delete records, before appends are refused',
  full: 'the disk is full, so appends are refused: enlarge it or delete records',
};

interface SpaceReporterOptions {
  readonly storage: BrokerStorage;
  readonly clock: Clock;
  readonly log: BrokerLog;
}

/** Says in heartbeats and in the log when a broker's storage runs short of space. */
export class SpaceReporter {
  readonly #options: SpaceReporterOptions;
  readonly #onFull: () => void;
  #space: keyof typeof TEXTS = 'ok';
  #sinceMs = 0;

  /**
   * @param onFull - called before each heartbeat that calls the disk full. It tells the planner, so that a broker
   * which health names as full gets no new copy.
   */
  constructor(options: SpaceReporterOptions, onFull: () => void) {
    this.#options = options;
    this.#onFull = onFull;
  }

  /** Returns the state of the disk for the next heartbeat, or `null` if there is enough space. */
  report(): 'low' | 'full' | null {
    if (this.fullForMs() === null) return this.#space === 'ok' ? null : 'low';
    this.#onFull();
    return 'full';
  }

  /** Returns how long the broker has refused appends for lack of space, or `null` if it has not, or only for a moment. */
  fullForMs(): number | null {
    this.#look();
    const forMs = this.#options.clock.now() - this.#sinceMs;
    return this.#space === 'full' && forMs >= FULL_MS ? forMs : null;
  }

  /** Asks the storage, and logs each change. */
  #look(): void {
    const { storage, clock, log } = this.#options;
    const found = judgeSpace(storage);
    const space = refusesAppends(found) ? 'full' : found === 'ok' ? 'ok' : 'low';
    if (space === this.#space) return;
    this.#space = space;
    this.#sinceMs = clock.now();
    log[space === 'ok' ? 'info' : 'warn']({}, TEXTS[space]);
  }
}
