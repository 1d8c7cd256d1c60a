const NONE = Buffer.alloc(0);

/**
 * The beginning of a stream, up to a limit. It is copied into one buffer, since a caller may send each byte as a
 * chunk of its own, and the object of a chunk takes about 200 bytes.
 */
export class KeptBytes {
  readonly #maxBytes: number;
  #buffer: Buffer | null = NONE;
  #length = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** All bytes so far, or `null` once they have exceeded the limit. */
  get bytes(): Buffer | null {
    return this.#buffer?.subarray(0, this.#length) ?? null;
  }

  add(chunk: Uint8Array): void {
    const length = this.#length + chunk.length;
    if (length > this.#maxBytes) this.#buffer = null;
    if (this.#buffer === null) return;
    if (length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(Math.min(Math.max(length, 2 * this.#buffer.length), this.#maxBytes));
      this.#buffer.copy(larger, 0, 0, this.#length);
      this.#buffer = larger;
    }
    this.#buffer.set(chunk, this.#length);
    this.#length = length;
  }
}
