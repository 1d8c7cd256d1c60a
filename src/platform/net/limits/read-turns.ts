import type { Duplex } from 'node:stream';

/**
 * The bytes that a socket's parser gets at a time. They may hold 50 HTTP requests or 170 WebSocket frames.
 */
export const SLICE_BYTES = 1_024;
export const SLICES_PER_TURN = 8;

/**
 * Makes the sockets of unauthenticated clients take turns with Raft, and with each other. By itself, Node
 * gives a parser all that a socket has received, and does so for every socket in one turn of the event loop.
 * A megabyte of tiny requests then blocks the thread for seconds.
 */
export class ReadTurns {
  /** The callbacks of the sockets that wait for their next slice, oldest first. */
  readonly #waiting = new Set<() => void>();
  #left = SLICES_PER_TURN;

  /**
   * Gives the readers of a socket its bytes in slices. The rest stays in the socket, so the sender has to wait. The
   * readers may still pause it while they handle a slice.
   *
   * @param isPaused - whether a reader has paused the socket at another time.
   * @returns a function that ends this.
   */
  pace(socket: Duplex, isPaused = (): boolean => false): () => void {
    const emit: (event: string | symbol, ...args: unknown[]) => boolean = socket.emit.bind(socket);
    let hasSlice = false;
    const wake = (): void => {
      hasSlice = true;
      if (!isPaused()) socket.resume();
    };
    // The parsers need the socket itself, so a stream between it and them would not do.
    socket.emit = (event: string | symbol, ...args: unknown[]): boolean => {
      if (event === 'close') {
        this.#waiting.delete(wake);
        // The unread bytes are discarded, because `ws` would parse all of them at once.
        socket.read(socket.readableLength);
      }
      if (event !== 'data') return emit(event, ...args);
      if (socket.destroyed) return false;
      const bytes = args[0] as Buffer;
      if (!hasSlice && !this.#take()) {
        socket.pause().unshift(bytes);
        this.#waiting.add(wake);
        return true;
      }
      hasSlice = false;
      if (bytes.length > SLICE_BYTES) {
        socket.pause().unshift(bytes.subarray(SLICE_BYTES));
        socket.resume();
      }
      return emit('data', bytes.subarray(0, SLICE_BYTES));
    };
    return () => {
      socket.emit = emit;
      if (this.#waiting.delete(wake)) wake();
    };
  }

  #take(): boolean {
    if (this.#left === 0) return false;
    if (this.#left === SLICES_PER_TURN) setImmediate(() => this.#nextTurn());
    this.#left -= 1;
    return true;
  }

  #nextTurn(): void {
    this.#left = SLICES_PER_TURN;
    for (const wake of this.#waiting) {
      if (!this.#take()) return;
      this.#waiting.delete(wake);
      wake();
    }
  }
}
