import type { Clock } from '../../platform/clock.ts';

/**
 * Measures, across connections, for how long a broker has asked for a lease in vain. The nodes hear its heartbeats, and
 * cannot know otherwise that their answers do not arrive.
 */
export class LeaseWait {
  readonly #clock: Pick<Clock, 'now'>;
  /** When the first heartbeat since the last progress will have gone unanswered for a whole lease. */
  #dueAtMs = Infinity;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  asked(leaseMs: number): void {
    this.#dueAtMs = Math.min(this.#dueAtMs, this.#clock.now() + leaseMs);
  }

  /**
   * Called when rows of the watch arrive, or when a heartbeat is answered, however late. The first answer on a connection does
   * not count, because it can overtake the large message that blocks the connection.
   */
  progressed(): void {
    this.#dueAtMs = Infinity;
  }

  /** Returns the field for `register` and `heartbeat`. */
  fields(): { leaseless?: true } {
    return this.#clock.now() >= this.#dueAtMs ? { leaseless: true } : {};
  }
}
