import type { Clock, Timer } from '../../platform/clock.ts';
import { unawaited } from '../../platform/unawaited.ts';

const RETRY_MS = 100;

/** Collects the shards about which the cluster must be told something, and sends one request at a time until it succeeds. */
export class Outbox {
  readonly #clock: Clock;
  readonly #send: (shards: readonly string[]) => Promise<unknown>;
  readonly #due = new Set<string>();
  #isSending = false;
  #isClosed = false;
  #retry: Timer | null = null;

  constructor(clock: Clock, send: (shards: readonly string[]) => Promise<unknown>) {
    this.#clock = clock;
    this.#send = send;
  }

  add(shard: string): void {
    this.#due.add(shard);
    if (this.#isSending) return;
    this.#isSending = true;
    // Shards that change together go into one request.
    queueMicrotask(() => unawaited(this.#flush()));
  }

  close(): void {
    this.#isClosed = true;
    if (this.#retry !== null) this.#clock.clearTimeout(this.#retry);
  }

  async #flush(): Promise<void> {
    while (this.#due.size > 0 && !this.#isClosed) {
      const shards = [...this.#due];
      this.#due.clear();
      try {
        await this.#send(shards);
      } catch {
        for (const shard of shards) this.#due.add(shard);
        return this.#flushLater();
      }
    }
    this.#isSending = false;
  }

  #flushLater(): void {
    if (!this.#isClosed) this.#retry = this.#clock.setTimeout(() => unawaited(this.#flush()), RETRY_MS);
  }
}
