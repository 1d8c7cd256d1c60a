import type { Clock } from '../../../platform/clock.ts';
import { AppendBacklog } from '../append-backlog.ts';

export const DEFAULT_COPY_BYTES_PER_SECOND = 64 * 1024 * 1024;
/** What may be on its way to one broker's copies out of sync. Its copies in sync wait behind that on the connection. */
const WINDOW_BYTES = 1024 * 1024;
/** A read reserves at least this much, since the size of its records is only a guess. Less would also cut messages short. */
const LEAST_BYTES = WINDOW_BYTES / 4;

interface Destination {
  bytes: number;
  /** The copies that wait for room, in the order of their turns. */
  readonly waiting: Set<() => void>;
  /** A copy that gets its turn may release bytes at once, which must not nest the turns of thousands. */
  isGivingTurns?: boolean;
}

/** What all shards of a broker share when they send to copies that are out of sync: a rate, and a window for each destination. */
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

  /** Takes bytes of backlog from the rate. Returns how long they must wait for those that were taken before, ms. */
  spend(bytes: number): number {
    const nowMs = this.#clock.now();
    const dueAtMs = Math.max(nowMs, this.#spentUntilMs);
    this.#spentUntilMs = dueAtMs + (1_000 * bytes) / this.bytesPerSecond;
    return dueAtMs - nowMs;
  }

  /**
   * Takes room for `bytes` in a destination's window, and returns how much it got. If that is 0, it calls back once there is room. The
   * window grows by what the producers have in flight, or they would crowd the copies out.
   */
  reserve(broker: string, bytes: number, onRoom: () => void): number {
    const destination = this.#destinations.get(broker) ?? { bytes: 0, waiting: new Set() };
    this.#destinations.set(broker, destination);
    const reserved = Math.min(Math.max(Math.ceil(bytes), LEAST_BYTES), this.#roomOf(destination));
    if (reserved === 0) destination.waiting.add(onRoom);
    destination.bytes += reserved;
    return reserved;
  }

  /** @param bytes - negative if a message is larger than its reservation */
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
