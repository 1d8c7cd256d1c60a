import type { Clock } from '../../platform/clock.ts';
import type { BrokerLog } from './broker-options.ts';
import { judgeSpace } from './storage/space.ts';
import type { BrokerStorage } from './storage/storage.ts';

const TEXTS = {
  ok: 'the disk has enough space again',
  low: 'the disk is short of space: enlarge it or delete records, before appends are refused',
  full: 'the disk is full, so appends are refused: enlarge it or delete records',
};

/** Says in heartbeats and in the log when a broker's storage runs short of space. */
export class SpaceReporter {
  readonly #options: { readonly storage: BrokerStorage; readonly clock: Clock; readonly log: BrokerLog };
  #space: keyof typeof TEXTS = 'ok';
  #sinceMs = 0;

  constructor(options: { readonly storage: BrokerStorage; readonly clock: Clock; readonly log: BrokerLog }) {
    this.#options = options;
  }

  /**
   * Returns the state of the disk for the next heartbeat, or `null` if there is enough space. It logs each
   * change.
   */
  report(): 'low' | 'full' | null {
    const { storage, clock, log } = this.#options;
    const found = judgeSpace(storage);
    const space = found === 'exhausted' ? 'full' : found;
    if (space !== this.#space) {
      [this.#space, this.#sinceMs] = [space, clock.now()];
      log[space === 'ok' ? 'info' : 'warn']({}, TEXTS[space]);
    }
    return space === 'ok' ? null : space;
  }

  /** Returns how long the broker has refused appends for lack of space, or `null` if it accepts them. */
  fullForMs(): number | null {
    return this.report() === 'full' ? this.#options.clock.now() - this.#sinceMs : null;
  }
}
