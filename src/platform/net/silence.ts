/** The time between two pings. If nothing was read in between, the connection counts as silent. */
export const PING_EVERY_MS = 5_000;

/**
 * Detects a dead connection. Any byte read since the last check proves that the other end is alive, even one
 * of an unfinished message.
 */
export class SilenceDetector {
  #readBefore = 0;

  /**
   * Call this every `PING_EVERY_MS`.
   * @param bytesRead all bytes read since the connection opened
   */
  isSilent(bytesRead: number): boolean {
    const silent = bytesRead === this.#readBefore;
    this.#readBefore = bytesRead;
    return silent;
  }
}
