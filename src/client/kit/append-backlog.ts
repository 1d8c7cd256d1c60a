const MIB = 1024 * 1024;
/** From this many bytes on, a shard that has appends without an answer takes no further ones. */
const MAX_BYTES_FOR_BUSY_SHARDS = 48 * MIB;
/** From this many bytes on, a shard without appends takes one only out of the reserve. */
const MAX_BYTES_FOR_IDLE_SHARDS = 2 * MAX_BYTES_FOR_BUSY_SHARDS;
/** The reserve of each set of in-sync copies. Appends that wait for a silent follower cannot use up that of a set without it. */
const RESERVED_BYTES = MIB;

/** Counts the appends of all shards of a broker that have no answer yet, and says which shards have room for more. */
export class AppendBacklog {
  #bytes = 0;
  /** By set of in-sync copies. A set without appends has no entry. */
  readonly #bytesByCopies = new Map<string, number>();
  /**
   * The queues that are empty and have appends waiting, in the order of their turns, each with its set of copies.
   * No answer of their own can wake them.
   */
  readonly starved = new Map<() => void, string>();

  get bytes(): number {
    return this.#bytes;
  }

  get hasRoomForBusyShard(): boolean {
    return this.#bytes < MAX_BYTES_FOR_BUSY_SHARDS;
  }

  hasRoomForIdleShard(copies: string): boolean {
    return this.#bytes < MAX_BYTES_FOR_IDLE_SHARDS || (this.#bytesByCopies.get(copies) ?? 0) < RESERVED_BYTES;
  }

  /** @param bytes - negative for appends that have got their answer */
  count(copies: string, bytes: number): void {
    const sum = (this.#bytesByCopies.get(copies) ?? 0) + bytes;
    if (sum === 0) this.#bytesByCopies.delete(copies);
    else this.#bytesByCopies.set(copies, sum);
    this.#bytes += bytes;
  }

  wakeStarved(): void {
    for (const [wake, copies] of this.starved) if (this.hasRoomForIdleShard(copies)) wake();
  }
}
