import type { Clock } from '../../../platform/clock.ts';
import type { Connection } from '../../../platform/net/net.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';

/** A socket with this many unsent bytes takes no further records. */
const FULL_BYTES = 4 * 1024 * 1024;
/**
 * How often a full link is polled, since a connection does not signal that it has drained, ms. Sending
 * `FULL_BYTES` takes this long at 6 Gbit/s.
 */
const POLL_MS = 5;
/** How often waiting senders are told that the link is making progress, ms. */
const NEWS_EVERY_MS = 1_000;
/** A link is suspect for this long at most, ms. Otherwise one shard that never keeps up would keep all others out of sync. */
const SUSPECT_MS = 300_000;

/** A shard that has records for the link. */
export interface Sender {
  /** Called when the sender's turn has come. */
  onTurn(): void;
  /** Called now and then during the wait, but only if the link has carried other shards' records since the last call. */
  onProgress(): void;
  /** Whether the shard's copy has had all records lately, as an in-sync copy must. */
  keepsUp?(): boolean;
}

/**
 * The socket to one follower, which all shards share. When shards have more to send than the socket carries, they wait here in
 * order. Their records stay in the logs meanwhile, so the socket's buffer does not grow with the number of shards.
 *
 * A link that has cost a copy its place in the in-sync set is *suspect*, until all its shards keep up at once. Single copies
 * would catch up sooner, only to hold their producers up again. `LedShard` decides which of them may join all the same.
 */
export class Link {
  readonly #connection: Pick<Connection, 'bufferedBytes'>;
  readonly #clock: Clock;
  readonly #timer: ResettableTimer;
  readonly #waiting = new Set<Sender>();
  #inTurn: Sender | null = null;
  #bufferedBytes = 0;
  #hasMoved = false;
  #toldAtMs = -Infinity;
  readonly #senders = new Set<Sender>();
  #busySinceMs = 0;
  /** When the link became suspect, or `null` if it is not suspect. */
  #slowAtMs: number | null = null;
  #judgedAtMs = 0;

  constructor(connection: Pick<Connection, 'bufferedBytes'>, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
    this.#timer = new ResettableTimer(clock);
  }

  /** For how long shards have been waiting for the link without a break, ms. */
  get busyForMs(): number {
    return this.#waiting.size === 0 ? 0 : this.#clock.now() - this.#busySinceMs;
  }

  /** Whether the socket has data that it could not send yet. */
  get isBusy(): boolean {
    return this.#waiting.size > 0 || this.#connection.bufferedBytes > 0;
  }

  get isSuspect(): boolean {
    const nowMs = this.#clock.now();
    if (this.#slowAtMs !== null && nowMs - this.#judgedAtMs >= NEWS_EVERY_MS) {
      const isWell =
        this.#waiting.size === 0 && this.#senders.values().every((each) => each.keepsUp?.() !== false);
      if (isWell || nowMs - this.#slowAtMs >= SUSPECT_MS) this.#slowAtMs = null;
      this.#judgedAtMs = nowMs;
    }
    return this.#slowAtMs !== null;
  }

  noteTooSlow(): void {
    if (!this.isSuspect) this.#slowAtMs = this.#judgedAtMs = this.#clock.now();
  }

  join(sender: Sender): void {
    this.#senders.add(sender);
  }

  /** Returns whether the sender may send one message now. If not, the sender waits for `onTurn`. */
  takeTurn(sender: Sender): boolean {
    if (sender === this.#inTurn || (this.#waiting.size === 0 && !this.#isFull)) return true;
    this.#waiting.add(sender);
    if (this.#waiting.size === 1 && this.#inTurn === null) this.#busySinceMs = this.#clock.now();
    if (!this.#timer.isSet) this.#pollSoon();
    return false;
  }

  leave(sender: Sender): void {
    this.#senders.delete(sender);
    if (this.#waiting.delete(sender) && this.#waiting.size === 0) this.#timer.clear();
  }

  get #isFull(): boolean {
    return this.#connection.bufferedBytes >= FULL_BYTES;
  }

  #pollSoon(): void {
    this.#bufferedBytes = this.#connection.bufferedBytes;
    this.#timer.set(this.#poll, POLL_MS);
  }

  readonly #poll = (): void => {
    this.#hasMoved ||= this.#connection.bufferedBytes < this.#bufferedBytes;
    for (const sender of this.#waiting) {
      if (this.#isFull) break;
      this.#waiting.delete(sender);
      this.#inTurn = sender;
      sender.onTurn();
      this.#inTurn = null;
    }
    if (this.#hasMoved && this.#clock.now() >= this.#toldAtMs + NEWS_EVERY_MS) {
      this.#hasMoved = false;
      this.#toldAtMs = this.#clock.now();
      for (const sender of this.#waiting) sender.onProgress();
    }
    if (this.#waiting.size > 0) this.#pollSoon();
  };
}
