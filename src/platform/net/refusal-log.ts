import type { Clock } from '../clock.ts';
import type { Logger } from '../logging/logger.ts';
import { REFUSAL_KINDS, type RefusalKind, type Refused } from './net.ts';

/** In each window the log gets one line for each address and reason, and at most this many in all. */
export const MAX_LINES_PER_WINDOW = 30;
export const WINDOW_MS = 60_000;

/** Counts the clients that a listener turns away, and logs why. A flood cannot fill the log. */
export class RefusalLog {
  readonly counts = new Map<RefusalKind, number>(REFUSAL_KINDS.map((kind) => [kind, 0]));
  readonly #clock: Clock;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #port: string;
  readonly #logged = new Set<string>();
  #windowEndsMs = -Infinity;

  constructor(
    port: 'client' | 'peer' | 'broker',
    { clock, logger }: { clock: Clock; logger: Pick<Logger, 'warn'> },
  ) {
    this.#port = port;
    this.#clock = clock;
    this.#logger = logger;
  }

  note({ kind, host, reason }: Refused): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    if (this.#clock.now() >= this.#windowEndsMs) {
      this.#windowEndsMs = this.#clock.now() + WINDOW_MS;
      this.#logged.clear();
    }
    const key = `${host} ${reason}`;
    if (this.#logged.has(key) || this.#logged.size >= MAX_LINES_PER_WINDOW) return;
    this.#logged.add(key);
    this.#logger.warn({ port: this.#port, address: host, reason }, 'refused a connection');
  }
}
