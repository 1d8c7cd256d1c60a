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
  readonly #starved = new Map<() => void, string>();
  /** The same queues by set of copies, so that an answer need not look at those of other sets. */
  readonly #starvedByCopies = new Map<string, Set<() => void>>();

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

  /** A queue that is starved already keeps its turn. */
  addStarved(wake: () => void, copies: string): void {
    if (this.#starved.get(wake) !== copies) this.#leaveSet(wake);
    this.#starved.set(wake, copies);
    this.#starvedByCopies.set(copies, (this.#starvedByCopies.get(copies) ?? new Set()).add(wake));
  }

  removeStarved(wake: () => void): void {
    this.#leaveSet(wake);
    this.#starved.delete(wake);
  }

  /** @param copies - the set whose appends have got answers. No other set can have gained room in its reserve. */
  wakeStarved(copies: string): void {
    for (const wake of this.#starved.keys()) {
      if (this.#bytes >= MAX_BYTES_FOR_IDLE_SHARDS) break;
      wake();
    }
    for (const wake of this.#starvedByCopies.get(copies) ?? []) {
      if (!this.hasRoomForIdleShard(copies)) break;
      wake();
    }
  }

  #leaveSet(wake: () => void): void {
    const copies = this.#starved.get(wake);
    if (copies === undefined) return;
    const queues = this.#starvedByCopies.get(copies);
    queues?.delete(wake);
    if (queues?.size === 0) this.#starvedByCopies.delete(copies);
  }
}
