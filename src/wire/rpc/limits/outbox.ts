import type { Clock } from '../../../platform/clock.ts';
import type { Connection } from '../../../platform/net/net.ts';
import type { Reply } from './answer-memory.ts';
import { ReadPace } from './read-pace.ts';

/** How many bytes may wait in the connection before the next piece waits here. */
const HIGH_WATER_BYTES = 256 * 1024;
/** How often a connection that reads slowly is checked, ms. */
const POLL_MS = 5;

interface Sent {
  readonly reply: Reply;
  /** The total of bytes sent on this connection after its last piece. */
  readonly end: number;
}

/**
 * Sends the responses of one admin connection in order. The next piece follows once the operating system has taken most of
 * the earlier ones. Text counts as unread until then. A client that reads too slowly is reported once.
 */
export class Outbox {
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #onStuck: () => void;
  #queue: Reply[] = [];
  #nextPiece = 0;
  #sentBytes = 0;
  #unread: Sent[] = [];
  #waitingBytes = 0;
  #pace: ReadPace | null = null;
  #isCheckDue = false;
  #ended = false;

  constructor(connection: Connection, clock: Clock, onStuck: () => void) {
    this.#connection = connection;
    this.#clock = clock;
    this.#onStuck = onStuck;
  }

  /** Bytes that the operating system has not taken yet. */
  get waitingBytes(): number {
    return this.#waitingBytes + this.#connection.bufferedBytes;
  }

  send(reply: Reply): void {
    if (this.#ended) {
      reply.release();
      return;
    }
    this.#queue.push(reply);
    this.#waitingBytes += reply.bytes;
    const hasSent = this.#pump();
    if (!this.#isCheckDue) this.#checkLater(hasSent);
  }

  /** Drops everything that waits. Call it when the connection has closed. */
  end(): void {
    this.#ended = true;
    for (const reply of this.#queue) reply.release();
    for (const { reply } of this.#unread) reply.release();
    this.#queue = [];
    this.#unread = [];
  }

  /** Sends what the connection has capacity for, and releases what was read. Returns whether it sent anything. */
  #pump(): boolean {
    const before = this.#sentBytes;
    while (this.#queue.length > 0 && this.#connection.bufferedBytes < HIGH_WATER_BYTES) this.#sendPiece();
    const taken = this.#takenBytes;
    while (this.#unread[0] !== undefined && this.#unread[0].end <= taken)
      this.#unread.shift()?.reply.release();
    if (this.#queue.length + this.#unread.length === 0) this.#pace = null;
    else this.#pace ??= new ReadPace(this.#clock.now(), taken);
    return this.#sentBytes > before;
  }

  get #takenBytes(): number {
    return this.#sentBytes - this.#connection.bufferedBytes;
  }

  /**
   * Schedules the next check of the client's reading. The check runs in a later turn, because the connection
   * buffers what is sent in one turn, and only bytes that outlast their turn show a slow reader.
   */
  #checkLater(hasSent: boolean): void {
    this.#isCheckDue = this.#pace !== null;
    if (!this.#isCheckDue) return;
    // The check is deferred even after the timer, so that after a long turn of this process the operating
    // system can first take what it can.
    const check = (): void => this.#clock.defer(() => this.#check());
    if (hasSent) check();
    else this.#clock.setTimeout(check, POLL_MS);
  }

  #check(): void {
    if (this.#ended) return;
    const hasSent = this.#pump();
    if (this.#pace?.isTooSlow(this.#clock.now(), this.#takenBytes) === true) this.#onStuck();
    else this.#checkLater(hasSent);
  }

  #sendPiece(): void {
    const [reply] = this.#queue;
    if (reply === undefined) return;
    const piece = reply.pieces[this.#nextPiece] ?? '';
    this.#nextPiece += 1;
    const bytes = Buffer.byteLength(piece);
    this.#sentBytes += bytes;
    this.#waitingBytes -= bytes;
    const last = this.#nextPiece >= reply.pieces.length;
    this.#connection.send(piece, !last);
    if (!last) return;
    this.#nextPiece = 0;
    this.#queue.shift();
    this.#unread.push({ reply, end: this.#sentBytes });
  }
}
