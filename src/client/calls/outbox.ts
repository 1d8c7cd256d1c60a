import type { Clock } from '../../platform/clock.ts';
import type { WebSocket } from '../../platform/net/ws.ts';
import { Queue } from '../../platform/queue.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { CALL_LIMITS } from './options.ts';

/** The socket gets a further frame only below this size. It reports a write only once all that it has gathered is gone. */
const BUFFERED_BYTES = 2 ** 20;
/** How long the other end may read nothing while more than `unreadBytesAtMost` wait for it, ms. */
const STALL_MS = 1_000;
/** Further calls stay out of frames while this many bytes of calls are unread. They are then known not to have begun. */
const CALL_BYTES = 4 * 2 ** 20;

interface Options {
  readonly clock: Clock;
  /** Called when the network has taken a frame. */
  readonly onRead: () => void;
  /** Called if the other end has stopped reading, and its answers take too much memory. */
  readonly onStalled: () => void;
}

interface Unsent {
  readonly data: Buffer;
  /** How many of its bytes belong to replies. */
  readonly replyBytes: number;
}

/** The frames of a link that the other end has not read. They wait outside the heap, whose limit is often low. */
export class Outbox {
  readonly #socket: WebSocket;
  readonly #options: Options;
  readonly #stall: ResettableTimer;
  #frames = new Queue<Unsent>();
  #bytes = 0;
  #replyBytes = 0;

  constructor(socket: WebSocket, options: Options) {
    this.#socket = socket;
    this.#options = options;
    this.#stall = new ResettableTimer(options.clock);
  }

  get replyBytes(): number {
    return this.#replyBytes;
  }

  get takesCalls(): boolean {
    return this.#bytes - this.#replyBytes < CALL_BYTES;
  }

  /** @param replyPart The fraction of the frame that belongs to replies. */
  add(text: string, replyPart: number): void {
    const data = Buffer.from(text);
    const replyBytes = Math.ceil(replyPart * data.length);
    this.#frames.push({ data, replyBytes });
    this.#bytes += data.length;
    this.#replyBytes += replyBytes;
    this.#write(BUFFERED_BYTES);
    this.#watch();
  }

  /** Gives the socket all frames, because the close must come after them. */
  end(): void {
    this.#write(Infinity);
    this.drop();
  }

  drop(): void {
    this.#frames = new Queue();
    this.#stall.clear();
  }

  #write(limitBytes: number): void {
    const socket = this.#socket;
    while (this.#frames.size > 0 && socket.readyState === socket.OPEN && socket.bufferedAmount < limitBytes) {
      const { data, replyBytes } = this.#frames.shift()!;
      socket.send(data, { binary: false }, () => {
        this.#bytes -= data.length;
        this.#replyBytes -= replyBytes;
        this.#stall.clear();
        this.#write(BUFFERED_BYTES);
        this.#watch();
        this.#options.onRead();
      });
    }
  }

  #watch(): void {
    const { onStalled } = this.#options;
    if (this.#frames.size === 0 || this.#replyBytes <= CALL_LIMITS.unreadBytesAtMost || this.#stall.isSet)
      return;
    // Half of the time begins only after this process has looked at its sockets again, since its own pause looks the same.
    this.#stall.set(() => this.#stall.set(onStalled, STALL_MS / 2), STALL_MS / 2);
  }
}
