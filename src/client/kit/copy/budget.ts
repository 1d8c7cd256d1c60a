import type { Clock } from '../../../platform/clock.ts';
import { AppendBacklog } from '../append-backlog.ts';

export const DEFAULT_COPY_BYTES_PER_SECOND = 64 * 1024 * 1024;
/**
 * The most bytes in flight to one broker's out-of-sync copies. Records for its in-sync copies queue behind
 * those on the same connection.
 */
const WINDOW_BYTES = 1024 * 1024;
/**
 * The smallest reservation for a read, since the size of its records is only a guess. A smaller one would
 * also make messages inefficiently short.
 */
const LEAST_BYTES = WINDOW_BYTES / 4;

interface Destination {
  bytes: number;
  /** The callbacks of the copies that wait for room, in first-come order. */
  readonly waiting: Set<() => void>;
  /**
   * Guards against recursion: a copy that gets room may release bytes at once, which would nest the calls of
   * thousands of copies.
   */
  isGivingTurns?: boolean;
}

/**
 * The limits that all shards of a broker share when they send to out-of-sync copies: one byte rate, and a
 * window of bytes in flight for each destination.
 */
export class CopyBudget {
  readonly bytesPerSecond: number;
  readonly appends = new AppendBacklog();
  readonly #clock: Pick<Clock, 'now'>;
  readonly #destinations = new Map<string, Destination>();
  #spentUntilMs = -Infinity;

  constructor(clock: Pick<Clock, 'now'>, bytesPerSecond = DEFAULT_COPY_BYTES_PER_SECOND) {
    this.#clock = clock;
    this.bytesPerSecond = bytesPerSecond;
  }

  /**
   * Charges bytes of backlog to the rate. Returns how long the sender must wait until the earlier charges are
   * paid off, ms.
   */
  spend(bytes: number): number {
    const nowMs = this.#clock.now();
    const dueAtMs = Math.max(nowMs, this.#spentUntilMs);
    this.#spentUntilMs = dueAtMs + (1_000 * bytes) / this.bytesPerSecond;
    return dueAtMs - nowMs;
  }

  /**
   * Reserves room for `bytes` in a destination's window, and returns how much was granted. If that is 0,
   * `onRoom` is called once there is room. The window grows with the producers' bytes in flight, which would
   * otherwise crowd out the copies.
   */
  reserve(broker: string, bytes: number, onRoom: () => void): number {
    const destination = this.#destinations.getOrInsertComputed(broker, () => ({
      bytes: 0,
      waiting: new Set(),
    }));
    const reserved = Math.min(Math.max(Math.ceil(bytes), LEAST_BYTES), this.#roomOf(destination));
    if (reserved === 0) destination.waiting.add(onRoom);
    destination.bytes += reserved;
    return reserved;
  }

  /** Gives reserved room back. `bytes` is negative if a message turned out larger than its reservation. */
  release(broker: string, bytes: number): void {
    const destination = this.#destinations.get(broker);
    if (destination === undefined || bytes === 0) return;
    destination.bytes -= bytes;
    if (destination.isGivingTurns === true) return;
    destination.isGivingTurns = true;
    for (const onRoom of destination.waiting) {
      if (this.#roomOf(destination) === 0) break;
      destination.waiting.delete(onRoom);
      onRoom();
    }
    destination.isGivingTurns = false;
  }

  #roomOf({ bytes }: Destination): number {
    const room = WINDOW_BYTES + this.appends.bytes - bytes;
    return room < LEAST_BYTES ? 0 : room;
  }
}
