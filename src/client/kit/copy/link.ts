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

/** A shard that has records for the link. */
export interface Sender {
  /** Called when the sender's turn has come. */
  onTurn(): void;
  /** Called now and then during the wait, but only if the link has carried other shards' records since the last call. */
  onProgress(): void;
}

/**
 * The socket to one follower, which all shards share. When shards have more to send than the socket carries, they wait here in
 * order. Their records stay in the logs meanwhile, so the socket's buffer does not grow with the number of shards.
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

  constructor(connection: Pick<Connection, 'bufferedBytes'>, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
    this.#timer = new ResettableTimer(clock);
  }

  /** Returns whether the sender may send one message now. If not, the sender waits for `onTurn`. */
  takeTurn(sender: Sender): boolean {
    if (sender === this.#inTurn || (this.#waiting.size === 0 && !this.#isFull)) return true;
    this.#waiting.add(sender);
    if (!this.#timer.isSet) this.#pollSoon();
    return false;
  }

  leave(sender: Sender): void {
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
      [this.#hasMoved, this.#toldAtMs] = [false, this.#clock.now()];
      for (const sender of this.#waiting) sender.onProgress();
    }
    if (this.#waiting.size > 0) this.#pollSoon();
  };
}
