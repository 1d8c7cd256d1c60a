import type { Writable } from 'node:stream';

/** The most bytes of log lines that wait in memory for a slow reader. Further lines are lost. */
export const MAX_UNREAD_LOG_BYTES = 4 * 1024 * 1024;

/** Where a log goes. A full disk, or a reader that has stalled or left, costs lines and never stops the process. */
export class LogDestination {
  /** Called when a line was written after others were lost. */
  onRecovered: (lostLines: number) => void = () => {};
  readonly #stream: Writable;
  #lost = 0;
  /** A failed write may have left half a line. */
  #isTorn = false;

  constructor(stream: Writable) {
    this.#stream = stream;
    // The `error` event is ignored, because the callback of each write gets the error too.
    if (!stream.listeners('error').includes(ignore)) stream.on('error', ignore);
  }

  write(line: string): void {
    if (this.#stream.writableLength > MAX_UNREAD_LOG_BYTES) {
      this.#lost += 1;
      return;
    }
    const text = this.#isTorn ? `\n${line}` : line;
    this.#isTorn = false;
    this.#stream.write(text, (error) => this.#written(error));
  }

  #written(error: Error | null | undefined): void {
    if (error) {
      this.#lost += 1;
      this.#isTorn = true;
    } else if (this.#lost > 0 && this.#stream.writableLength === 0) {
      const lost = this.#lost;
      this.#lost = 0;
      this.onRecovered(lost);
    }
  }
}

function ignore(): void {}
