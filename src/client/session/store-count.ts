import type { DiscardMessage, HistoryPosition, Inventory } from '../../protocol/index.ts';

/**
 * Lets a broker that registers again prove that it still has its records, by the store's id and a count of
 * its registrations. The broker stores the count before it sends it. So a store that was rolled back can only
 * send a count that was used before.
 */
export interface StoreCount {
  /** The id that the store has now. */
  readonly storeId: string;
  /**
   * Raises the count, and resolves once it is synced. It is called before each new registration, but not
   * before a resumption.
   *
   * @param registered The count with which this store last registered, or 0. If the store's own count is
   * lower, it was rolled back and must take a new id. Otherwise its failed attempts would count up past the
   * newer copy.
   */
  count(registered: number): Promise<{ readonly storeId: string; readonly starts: number }>;
  /** Undoes the last `count`, after the registration was refused because another process uses the id. */
  takeBack(): Promise<void>;
  /**
   * The lineage that `join` last stored. A cluster of another lineage refuses the broker, since it does not
   * know the broker's records.
   */
  readonly lineage: number | null;
  /** Stores the lineage of the cluster, and resolves once it is synced. The broker gets no row before that. */
  join(lineage: number): Promise<void>;
  /**
   * The position that `see` last stored under this lineage. A cluster that has lost that part of its history
   * refuses the broker.
   */
  readonly seen?: HistoryPosition | null;
  /**
   * Called before the broker gets the rows of a position. Store the position no later than the next record
   * that you write or delete, ideally in the same write.
   */
  see?(position: HistoryPosition): void;
  /**
   * Whether the store has any record. A store with records but no lineage is accepted only by a cluster that
   * already knows it.
   */
  readonly hasRecords?: boolean;
  /**
   * Lists what the store holds. A cluster that was restored from a backup accepts the store only with this
   * list.
   */
  inventory?(): Promise<Inventory>;
  /**
   * Sets these shards' copies aside until an operator deletes them, and resolves once that is synced. They
   * may have records that their shards lack.
   */
  keep?(shards: readonly string[]): Promise<void>;
  /**
   * Called before the broker stops because another process has its id. The broker may have acknowledged
   * records while it was cut off.
   *
   * @param ask Takes at most 1,000 copies, and returns the shards of those that must be set aside. Health
   * then names them.
   */
  replaced?(ask: (copies: readonly DiscardMessage[]) => Promise<readonly string[]>): Promise<void>;
}
