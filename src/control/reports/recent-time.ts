import { TypicalTime, type TypicalTimeMessage } from '../../protocol/index.ts';

/** Reports count for 20 to 30 s. A broker that becomes slow reports few waits, so its quick ones must not linger. */
const SLOTS = { count: 3, ms: 10_000 };

/** The typical time of the waits that heartbeats have reported lately. */
export class RecentTime {
  readonly #bySlot = new Map<number, TypicalTime>();

  add({ count, typicalMs }: TypicalTimeMessage, nowMs: number): void {
    this.#forget(nowMs);
    this.#bySlot.getOrInsertComputed(slotAt(nowMs), () => new TypicalTime()).add(typicalMs, count);
  }

  /** Returns `null` if nothing has been reported lately. */
  read(nowMs: number): TypicalTimeMessage | null {
    this.#forget(nowMs);
    const all = new TypicalTime();
    for (const time of this.#bySlot.values()) {
      const { count = 0, typicalMs = 0 } = time.read() ?? {};
      all.add(typicalMs, count);
    }
    return all.read();
  }

  #forget(nowMs: number): void {
    for (const slot of this.#bySlot.keys())
      if (slot <= slotAt(nowMs) - SLOTS.count) this.#bySlot.delete(slot);
  }
}

function slotAt(nowMs: number): number {
  return Math.floor(nowMs / SLOTS.ms);
}
