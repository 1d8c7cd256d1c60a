import type { KeyRange, KeyValueStore, StoreOperation } from '../platform/disk/disk.ts';
import { entryKey, readEntryIndex } from './keys.ts';

/**
 * The fewest entries to delete with each write. A write of many entries deletes more, so that deletions keep
 * pace.
 */
const LEAST_DELETIONS = 1_000;

/**
 * Stored entries that a snapshot covers. They no longer belong to the log and nothing reads them. Each write
 * deletes some of them, because deleting tens of thousands at once would block the event loop for as long as
 * an election takes.
 */
export class CoveredEntries {
  /** The lowest index that may still be stored. */
  #first = 1;

  /**
   * Finds the covered entries that an earlier process left.
   * @param base the snapshot's index
   */
  async load(store: KeyValueStore, base: number): Promise<void> {
    this.#first = 0;
    await this.skipMissing(store, base);
  }

  /** The range of keys whose deletions have been handed out. */
  get deleted(): KeyRange {
    return { gte: entryKey(0), lt: entryKey(this.#first) };
  }

  /** Whether the store may still have an entry up to `base`. */
  remainUpTo(base: number): boolean {
    return this.#first <= base;
  }

  /**
   * Skips ahead to the next entry that is really stored. A snapshot from a peer may cover millions of entries
   * that this member never had.
   */
  async skipMissing(store: KeyValueStore, base: number): Promise<void> {
    const [row] = await store.range({ gte: entryKey(this.#first), lt: entryKey(base + 1), limit: 1 });
    this.#first = Math.max(this.#first, row === undefined ? base + 1 : readEntryIndex(row[0]));
  }

  /** Returns the deletions to add to a write of `entries` entries. */
  takeDeletions(base: number, entries: number): StoreOperation[] {
    const deletions: StoreOperation[] = [];
    const end = Math.min(base + 1, this.#first + Math.max(LEAST_DELETIONS, 2 * entries));
    for (; this.#first < end; this.#first += 1) {
      deletions.push({ type: 'delete', key: entryKey(this.#first) });
    }
    return deletions;
  }
}
