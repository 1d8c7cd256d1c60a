import type { Message } from '../../raft/index.ts';

const WINDOW_MS = 1_000;
/**
 * How often a leader may send the same entries to a member within one window. It may repeat entries that were
 * refused or lost, but not after every heartbeat reply.
 */
const MOST_TIMES = 8;
/**
 * The higher limit for a link that reorders or duplicates frames, which TCP does not. There each stale
 * refusal starts a probe and each stale acknowledgement ends it, and both send entries again.
 */
const MOST_TIMES_IN_DISORDER = 32;

interface Window {
  readonly sinceMs: number;
  readonly term: number;
  /** By the index before the first entry: how often the entries were sent. */
  readonly times: Map<number, number>;
}

/** Checks that a leader does not send the same entries to the same member again and again. */
export class AppendChecks {
  /** The current window of each link, by `from>to`. */
  readonly #windows = new Map<string, Window>();
  readonly #keepsOrder: (from: string, to: string) => boolean;

  constructor(keepsOrder: (from: string, to: string) => boolean) {
    this.#keepsOrder = keepsOrder;
  }

  /** Throws if a member sends the same entries too often. */
  sent(from: string, messages: readonly Message[], nowMs: number): void {
    for (const message of messages) {
      if (message.type !== 'append' || message.entries.length === 0) continue;
      const { to, term, prevIndex } = message;
      const link = `${from}>${to}`;
      let window = this.#windows.get(link);
      if (window === undefined || window.term !== term || nowMs - window.sinceMs >= WINDOW_MS) {
        window = { sinceMs: nowMs, term, times: new Map() };
        this.#windows.set(link, window);
      }
      const times = (window.times.get(prevIndex) ?? 0) + 1;
      window.times.set(prevIndex, times);
      if (times > MOST_TIMES && (times > MOST_TIMES_IN_DISORDER || this.#keepsOrder(from, to))) {
        throw new Error(
          `bound: ${from} sends ${to} the entries after ${prevIndex} ${times} times in ${WINDOW_MS} ms`,
        );
      }
    }
  }
}
