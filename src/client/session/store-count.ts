import type { DiscardMessage, HistoryPosition, Inventory } from '../../protocol/index.ts';

/**
 * Proves that a broker that registers again still has its records: the store's id, and a count of its registrations. The broker
 * stores the count before it sends it. An older copy of the store can therefore only send a count that was used before.
 */
export interface StoreCount {
  /** The id that the store has now. */
  readonly storeId: string;
  /**
   * Raises the count and resolves once it is synced. Called before each new registration, not before a resumption.
   *
   * @param registered - the count with which this store last registered; 0 if it never did. If its own is lower, the
   *   store is an older copy and must take a new id: its failed attempts would otherwise count past the newer copy.
   */
  count(registered: number): Promise<{ readonly storeId: string; readonly starts: number }>;
  /** Lowers the count again: the last registration was refused because another process uses the id. */
  takeBack(): Promise<void>;
  /** What `join` last stored. A cluster of another lineage refuses the broker, since it does not know its records. */
  readonly lineage: number | null;
  /** Stores the lineage of the cluster, and resolves once it is synced. The broker gets no row before that. */
  join(lineage: number): Promise<void>;
  /** What `see` last stored under this lineage. A cluster that has lost that part of its history refuses the broker. */
  readonly seen?: HistoryPosition | null;
  /**
   * Called before the broker gets the rows of a position. Store it no later than the first record that you write or
   * delete from then on: at best in the same write.
   */
  see?(position: HistoryPosition): void;
  /** Whether the store has any record. Without a lineage, only a cluster that knows the store accepts one that has. */
  readonly hasRecords?: boolean;
  /** Returns what the store has. A cluster that was restored from a backup accepts the store only with that. */
  inventory?(): Promise<Inventory>;
  /** Sets these copies aside for good, and resolves once that is synced. They may have records that their shards lack. */
  keep?(shards: readonly string[]): Promise<void>;
  /**
   * Called before the broker stops because another process has its id. It may have acknowledged records while it was cut off.
   *
   * @param ask - takes at most 1,000 copies, and returns the shards of those to set aside for good. Health names them.
   */
  replaced?(ask: (copies: readonly DiscardMessage[]) => Promise<readonly string[]>): Promise<void>;
}
