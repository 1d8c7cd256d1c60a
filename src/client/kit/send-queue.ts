import type { Clock } from '../../platform/clock.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { unawaited } from '../../platform/unawaited.ts';

/** The most shards in one request. */
const SHARDS_PER_REQUEST = 1_000;
/** The most requests without a response: a slow one must not delay the shards of the others. */
const MAX_REQUESTS = 8;

/**
 * Gathers shards that have something to tell the control plane and sends them in batches while the client is connected.
 * It repeats nothing: after a failed request the caller adds the shards again.
 */
export class SendQueue {
  readonly #client: BrokerClient;
  readonly #clock: Clock;
  /** Sends one request for the shards; returns `null` if they have nothing to send. Never rejects. */
  readonly #send: (shards: readonly string[]) => Promise<void> | null;
  readonly #waiting = new Set<string>();
  #requests = 0;
  #armed = false;

  constructor(client: BrokerClient, clock: Clock, send: (shards: readonly string[]) => Promise<void> | null) {
    this.#client = client;
    this.#clock = clock;
    this.#send = send;
  }

  /** Puts the shard into the next request. */
  add(shard: string): void {
    this.#waiting.add(shard);
    if (this.#armed) return;
    this.#armed = true;
    this.#clock.defer(() => {
      this.#armed = false;
      this.#flush();
    });
  }

  #flush(): void {
    while (this.#waiting.size > 0 && this.#requests < MAX_REQUESTS && this.#client.isReady) {
      const shards = [...this.#waiting].slice(0, SHARDS_PER_REQUEST);
      for (const shard of shards) this.#waiting.delete(shard);
      const request = this.#send(shards);
      if (request === null) continue;
      this.#requests++;
      unawaited(
        request.then(() => {
          this.#requests--;
          this.#flush();
        }),
      );
    }
  }
}
