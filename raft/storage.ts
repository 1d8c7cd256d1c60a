import type { Entry, HardState, Snapshot, SnapshotMeta } from './types.ts';

/** What a member finds at start. `entries` follow `snapshot.meta.index` without a gap. */
export interface StoredState {
  readonly hardState: HardState;
  readonly snapshot: Snapshot | null;
  readonly entries: readonly Entry[];
}

/** One synced batch: either all of it reaches the disk or nothing. */
export interface StorageWrite {
  /** The new term, vote and commit hint, or null to keep the stored ones. */
  readonly hardState: HardState | null;
  /**
   * Entries to append, in order. If `entries[0].index` is not past the end of the log, the same batch first
   * removes the stored entries from that index on.
   */
  readonly entries: readonly Entry[];
  /**
   * The snapshot that becomes the current one. A `SnapshotWriter` has finished its data. It replaces the
   * start of the log: entries up to `meta.index` are removed, and later ones are kept only if the stored
   * entry at `meta.index` has the same term.
   */
  readonly snapshot: Snapshot | null;
  /** Earlier snapshots whose data must stay, because peers fetch them. The data of all others are deleted. */
  readonly pinned: readonly Snapshot[];
}

/** Stores the data of one snapshot. One call at a time. */
export interface SnapshotWriter {
  /** How many bytes are stored: where the next chunk begins. */
  readonly offset: number;
  /** Resolves once the chunk is synced. All chunks but the last have the same size. */
  append(chunk: Uint8Array): Promise<void>;
  /**
   * Ends the data.
   * @returns the snapshot, for `StorageWrite`; null if the data are not those of the snapshot that a peer offered. They
   *   are deleted then.
   */
  finish(): Promise<Snapshot | null>;
  /** Deletes the data, also after `finish`. */
  discard(): Promise<void>;
}

/**
 * The durable side of one member. The node issues one `write` at a time; it resolves only once it is synced. Snapshot
 * data are stored and read beside it, so that the log need not wait for them. The first rejection of any call is
 * final: the node stops and never writes to this storage again.
 */
export interface RaftStorage {
  /** Called once, before anything else. Rejects if stored data is damaged or missing. */
  load(): Promise<StoredState>;
  /** Resolves once the whole batch is synced. */
  write(batch: StorageWrite): Promise<void>;
  /** Begins a snapshot of this member's own state. */
  createSnapshot(meta: SnapshotMeta): Promise<SnapshotWriter>;
  /**
   * Begins a copy of a peer's snapshot, or continues it where it was interrupted, also by a restart. Deletes what was
   * received of any other snapshot, unless it is finished: a later `write` may name it.
   */
  receiveSnapshot(snapshot: Snapshot): Promise<SnapshotWriter>;
  /**
   * Returns the chunk of a finished snapshot that begins at `offset`. Null if this storage has no such snapshot, or no
   * longer.
   */
  readChunk(snapshot: Snapshot, offset: number): Promise<Uint8Array | null>;
  /** Waits for the calls under way, then releases the storage. Later calls reject. */
  close(): Promise<void>;
}
