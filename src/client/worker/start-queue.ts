import type { Clock } from '../../platform/clock.ts';
import { Queue } from '../../platform/queue.ts';

/**
 * Starts one shard in each turn of the event loop. Handlers that each block for a moment would otherwise add up to more
 * than a lease, because no heartbeat gets through between them.
 */
export class StartQueue {
  readonly #clock: Clock;
  /** The queued starts. A turn of the event loop is scheduled exactly while this is not empty. */
  readonly #starts = new Queue<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(start: () => void): void {
    this.#starts.push(start);
    if (this.#starts.size === 1) this.#clock.defer(() => this.#turn());
  }

  #turn(): void {
    const start = this.#starts.shift();
    if (this.#starts.size > 0) this.#clock.defer(() => this.#turn());
    start?.();
  }
}
