import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { SHARDS_PER_REQUEST } from './broker-connection.ts';

/** The most requests in flight. Several are allowed, so that a slow one does not delay the other shards. */
const MAX_REQUESTS = 8;
const RETRY_MS = 100;

/**
 * Sends one request for these shards, built from their current state. Returns `null` if there is nothing to
 * send. If the promise rejects, the queue sends the shards again.
 */
type Send = (shards: readonly string[]) => Promise<unknown> | null;

/** Gathers the shards that have a confirmation or report to make, and sends them in batches while the client is ready. */
export class SendQueue {
  readonly #client: { readonly isReady: boolean };
  readonly #clock: Clock;
  readonly #send: Send;
  readonly #waiting = new Set<string>();
  /** The pause after a failed request. Nothing is sent while it is set. */
  readonly #pause: ResettableTimer;
  #requests = 0;
  #isFlushDue = false;

  constructor(client: { readonly isReady: boolean }, clock: Clock, send: Send) {
    this.#client = client;
    this.#clock = clock;
    this.#send = send;
    this.#pause = new ResettableTimer(clock);
  }

  /** Puts the shard into the next request. Shards that are added in one turn of the event loop share it. */
  add(shard: string): void {
    this.#waiting.add(shard);
    this.flushSoon();
  }

  /**
   * Sends the waiting shards in the next turn of the event loop. Call it when the client has registered or
   * resumed.
   */
  flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#clock.defer(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#pause.isSet) return;
    while (this.#waiting.size > 0 && this.#requests < MAX_REQUESTS && this.#client.isReady) {
      const shards = [...this.#waiting].slice(0, SHARDS_PER_REQUEST);
      for (const shard of shards) this.#waiting.delete(shard);
      const request = this.#send(shards);
      if (request !== null) unawaited(this.#await(request, shards));
    }
  }

  async #await(request: Promise<unknown>, shards: readonly string[]): Promise<void> {
    this.#requests++;
    try {
      await request;
    } catch {
      for (const shard of shards) this.#waiting.add(shard);
      // The retry timer is set only while the client is ready. A stopped client must leave no timer, and a
      // reconnecting one calls `flushSoon`.
      if (this.#client.isReady) this.#pause.set(() => this.#flush(), RETRY_MS);
    }
    this.#requests--;
    this.#flush();
  }
}
