const NONE = Buffer.alloc(0);

/** How many bytes a process keeps for all its streams together. */
export const MAX_TOTAL_BYTES = 64 * 1024 * 1024;

let totalBytes = 0;
/** The streams whose bytes may be dropped to make room, with the oldest first. */
const droppable = new Set<KeptBytes>();

/**
 * The beginning of a stream, up to a limit. It is copied into one buffer, since a caller may send each byte as a
 * chunk of its own, and the object of a chunk takes about 200 bytes.
 *
 * When all streams together need too much, the oldest lose their bytes. A refusal comes early, so those need them least, and
 * stalled uploads cannot crowd a new one out.
 */
export class KeptBytes {
  readonly #maxBytes: number;
  #buffer: Buffer | null = NONE;
  #length = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** All bytes so far, or `null` once they have exceeded the limit or have been dropped. */
  get bytes(): Buffer | null {
    return this.#buffer?.subarray(0, this.#length) ?? null;
  }

  add(chunk: Uint8Array): void {
    const length = this.#length + chunk.length;
    if (length > this.#maxBytes) this.drop();
    if (this.#buffer === null) return;
    if (length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(Math.min(Math.max(length, 2 * this.#buffer.length), this.#maxBytes));
      this.#buffer.copy(larger, 0, 0, this.#length);
      totalBytes += larger.length - this.#buffer.length;
      this.#buffer = larger;
    }
    this.#buffer.set(chunk, this.#length);
    this.#length = length;
    if (totalBytes > MAX_TOTAL_BYTES) this.#makeRoom();
  }

  /** Says whether the bytes may be dropped to make room. They must stay while another attempt counts on them. */
  setDroppable(isDroppable: boolean): void {
    if (isDroppable && this.#buffer !== null) droppable.add(this);
    else droppable.delete(this);
  }

  /** Frees the bytes. Each stream must end with this. */
  drop(): void {
    totalBytes -= this.#buffer?.length ?? 0;
    this.#buffer = null;
    droppable.delete(this);
  }

  /** A stream counts only against the others, so that a high limit of its own still holds. */
  #makeRoom(): void {
    for (const oldest of droppable) {
      if (totalBytes - this.#buffer!.length <= MAX_TOTAL_BYTES) return;
      oldest.drop();
      if (oldest === this) return;
    }
  }
}
