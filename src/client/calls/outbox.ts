import type { WebSocket } from '../../platform/net/ws.ts';
import { Queue } from '../../platform/queue.ts';

/** The socket gets a further frame only below this size. It reports a write only once all that it has gathered is gone. */
const BUFFERED_BYTES = 2 ** 20;
/** Further calls stay out of frames while this many bytes of calls are unread. They are then known not to have begun. */
const CALL_BYTES = 4 * 2 ** 20;

interface Unsent {
  readonly data: Buffer;
  /** How many of its bytes belong to replies. */
  readonly replyBytes: number;
}

/** The frames of a link that the other end has not read. They wait outside the heap, whose limit is often low. */
export class Outbox {
  readonly #socket: WebSocket;
  readonly #onRead: () => void;
  #frames = new Queue<Unsent>();
  #bytes = 0;
  #replyBytes = 0;

  /** @param onRead Called when the network has taken a frame. */
  constructor(socket: WebSocket, onRead: () => void) {
    this.#socket = socket;
    this.#onRead = onRead;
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
  }

  /** Gives the socket all frames, because the close must come after them. */
  end(): void {
    this.#write(Infinity);
    this.drop();
  }

  drop(): void {
    this.#frames = new Queue();
  }

  #write(limitBytes: number): void {
    const socket = this.#socket;
    while (this.#frames.size > 0 && socket.readyState === socket.OPEN && socket.bufferedAmount < limitBytes) {
      const { data, replyBytes } = this.#frames.shift()!;
      socket.send(data, { binary: false }, () => {
        this.#bytes -= data.length;
        this.#replyBytes -= replyBytes;
        this.#write(BUFFERED_BYTES);
        this.#onRead();
      });
    }
  }
}
