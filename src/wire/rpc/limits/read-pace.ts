/**
 * A client that has more to read is disconnected if it reads less than `MIN_BYTES_PER_WINDOW` within this
 * time, in ms.
 */
export const READ_WINDOW_MS = 30_000;
const MIN_BYTES_PER_WINDOW = 64 * 1024;

/** Checks whether a client reads its responses, by the bytes that the operating system has taken for it. */
export class ReadPace {
  #sinceMs: number;
  #from: number;

  constructor(nowMs: number, taken = 0) {
    this.#sinceMs = nowMs;
    this.#from = taken;
  }

  /** Whether the client is too slow. `taken` is the total of bytes that the operating system has taken. */
  isTooSlow(nowMs: number, taken: number): boolean {
    if (taken - this.#from >= MIN_BYTES_PER_WINDOW) {
      this.#from = taken;
      this.#sinceMs = nowMs;
    }
    return nowMs - this.#sinceMs >= READ_WINDOW_MS;
  }
}
