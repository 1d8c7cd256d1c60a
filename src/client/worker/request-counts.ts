import { MAX_FAILED_HOPS, TypicalTime, type RequestCountsMessage } from '../../protocol/index.ts';

/**
 * What became of a request.
 *
 * - `thrown`: its work has failed, but the program may still give its caller a good answer.
 * - `skipped`: it says nothing about the worker, or is counted in another way.
 */
export type RequestOutcome = 'succeeded' | 'failed' | 'thrown' | 'skipped';

/** Counts requests and hops for the next heartbeat. */
export class RequestCounts {
  #counts = { ended: 0, failed: 0, receivedHops: 0 };
  /** The failed attempts to forward a request, counted for each owner. */
  readonly #failedHops = new Map<string, number>();
  #wasReached = false;
  #time = new TypicalTime();

  requestEnded(outcome: RequestOutcome, tookMs?: number): void {
    if (tookMs !== undefined) this.#time.add(tookMs);
    if (outcome !== 'skipped') this.#counts.ended++;
    if (outcome === 'failed' || outcome === 'thrown') this.#counts.failed++;
  }

  hopReceived(): void {
    this.#counts.receivedHops++;
    this.#wasReached = true;
  }

  hopFailed(to: string): void {
    const count = this.#failedHops.get(to) ?? 0;
    if (count > 0 || this.#failedHops.size < MAX_FAILED_HOPS) this.#failedHops.set(to, count + 1);
  }

  /** Returns the counts, and begins again at zero. */
  take(): RequestCountsMessage {
    const failedHops = Array.from(this.#failedHops, ([to, count]) => ({ to, count }));
    const time = this.#time.read();
    const message = {
      ...this.#counts,
      ...(time && { time }),
      ...(!this.#wasReached && { neverReached: true as const }),
      ...(failedHops.length > 0 && { failedHops }),
    };
    this.#counts = { ended: 0, failed: 0, receivedHops: 0 };
    this.#failedHops.clear();
    this.#time = new TypicalTime();
    return message;
  }
}
