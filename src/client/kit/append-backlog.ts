const MIB = 1024 * 1024;
/**
 * Once the broker has this many bytes of unanswered appends, a shard that already has unanswered appends
 * admits no more.
 */
const MAX_BYTES_FOR_BUSY_SHARDS = 48 * MIB;
/**
 * Once the broker has this many bytes of unanswered appends, even an idle shard admits an append only out of
 * the reserve.
 */
const MAX_BYTES_FOR_IDLE_SHARDS = 2 * MAX_BYTES_FOR_BUSY_SHARDS;
/**
 * The bytes reserved for each set of in-sync copies. So appends that wait for a silent follower cannot block
 * shards that lack that follower.
 */
const RESERVED_BYTES = MIB;

/** Counts the unanswered appends of all shards of a broker, and decides which shards have room for more. */
export class AppendBacklog {
  #bytes = 0;
  /** The unanswered bytes for each set of in-sync copies. A set without appends has no entry. */
  readonly #bytesByCopies = new Map<string, number>();
  /**
   * The starved queues in first-come order, each with its set of copies. A starved queue is empty but has
   * appends waiting for room, so no answer of its own will wake it.
   */
  readonly #starved = new Map<() => void, string>();
  /**
   * The starved queues, indexed by their set of copies, so that an answer need not scan those of other sets.
   */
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

  /**
   * Adds to the unanswered bytes of a set of copies. `bytes` is negative for appends that have been answered.
   */
  count(copies: string, bytes: number): void {
    const sum = (this.#bytesByCopies.get(copies) ?? 0) + bytes;
    if (sum === 0) this.#bytesByCopies.delete(copies);
    else this.#bytesByCopies.set(copies, sum);
    this.#bytes += bytes;
  }

  /** Registers a starved queue. A queue that is already registered keeps its place in the order. */
  addStarved(wake: () => void, copies: string): void {
    if (this.#starved.get(wake) !== copies) this.#leaveSet(wake);
    this.#starved.set(wake, copies);
    this.#starvedByCopies.getOrInsert(copies, new Set()).add(wake);
  }

  removeStarved(wake: () => void): void {
    this.#leaveSet(wake);
    this.#starved.delete(wake);
  }

  /**
   * Wakes the starved queues that now have room.
   * @param copies The set whose appends were answered. No other set can have gained room in its reserve.
   */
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
