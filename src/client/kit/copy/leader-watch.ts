import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';

/** A leader that has said nothing for this long is lost, ms. A pause of 1.5 s stays well below it. */
const SILENT_MS = 2_500;

/**
 * Knows whether a follower has lost a broker that leads its shards: their connection has closed, or the broker has fallen
 * silent. That alone changes nothing. It is one of the two witnesses that begin a quick failover (docs/internals/failover.md).
 */
export class LeaderWatch {
  readonly #clock: Clock;
  readonly #onChange: () => void;
  readonly #timer: ResettableTimer;
  #heardAtMs = 0;
  #isLost = false;

  /** @param clock It should stand still while this process is paused. */
  constructor(clock: Clock, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
    this.#timer = new ResettableTimer(clock);
    this.heard();
  }

  get isLost(): boolean {
    return this.#isLost;
  }

  heard(): void {
    this.#heardAtMs = this.#clock.now();
    if (!this.#timer.isSet) this.#timer.set(this.#check, SILENT_MS);
    if (!this.#isLost) return;
    this.#isLost = false;
    this.#onChange();
  }

  lose(): void {
    this.#timer.clear();
    if (this.#isLost) return;
    this.#isLost = true;
    this.#onChange();
  }

  close(): void {
    this.#timer.clear();
  }

  readonly #check = (): void => {
    const leftMs = this.#heardAtMs + SILENT_MS - this.#clock.now();
    if (leftMs >= 1) this.#timer.set(this.#check, leftMs);
    else this.lose();
  };
}
