import { isSameSnapshot, type Snapshot, type SnapshotMeta, type SnapshotWriter } from '../../raft/index.ts';
import type { KeyRange, KeyValueStore, StoreOperation } from '../platform/disk/disk.ts';
import { ChunkWriter, deletionsOf } from './chunk-writer.ts';
import { chunkKey, RECEIVED_KEY, SNAPSHOT_KEY } from './keys.ts';
import { decodeChunk, decodeSnapshotRecord, encodeSnapshotRecord, type SnapshotRecord } from './records.ts';

/** How many orphaned chunks are read at a time in order to delete them. */
const ORPHANS_PER_READ = 4;

interface SnapshotStoreOptions {
  readonly store: KeyValueStore;
  /** Makes the error for damaged data. */
  readonly damaged: (what: string) => Error;
}

/**
 * Stores the data of snapshots, each under its own id. A snapshot becomes the current one when a write of the
 * log names its record. So a crash leaves either the old snapshot or the new one, and always a whole one.
 */
export class SnapshotStore {
  readonly #options: SnapshotStoreOptions;
  #current: SnapshotRecord | null = null;
  /**
   * The complete snapshots: the current one, earlier ones that peers are fetching, and newer ones that are
   * not installed yet.
   */
  #whole: SnapshotRecord[] = [];
  #received: ChunkWriter | null = null;
  #lastId = 0;

  constructor(options: SnapshotStoreOptions) {
    this.#options = options;
  }

  /**
   * Returns the current snapshot. It deletes all snapshot data except those of that snapshot and of an
   * interrupted transfer.
   */
  async load(): Promise<Snapshot | null> {
    const current = await this.#load(SNAPSHOT_KEY);
    const received = await this.#load(RECEIVED_KEY);
    this.#current = current;
    this.#whole = current === null ? [] : [current];
    this.#received = received === null ? null : this.#writer(received, true);
    if ((received?.snapshot.meta.index ?? 0) <= (current?.snapshot.meta.index ?? 0))
      await this.#received?.discard();
    const kept = [current, received].flatMap((record) => record?.id ?? []).sort((a, b) => a - b);
    this.#lastId = kept.at(-1) ?? 0;
    let from = 0;
    for (const id of [...kept, Number.MAX_SAFE_INTEGER]) {
      await this.#removeOrphans(from, id);
      from = id + 1;
    }
    return current?.snapshot ?? null;
  }

  /** The keys of all chunks before those of the oldest snapshot that is still needed. */
  get deleted(): KeyRange {
    const ids = [...this.#whole, this.#received?.record].flatMap((record) => record?.id ?? []);
    return { gte: chunkKey(0, 0), lt: chunkKey(Math.min(this.#lastId, ...ids), 0) };
  }

  /** Begins a snapshot of this member's own state. */
  create(meta: SnapshotMeta): SnapshotWriter {
    return this.#writer(this.#newRecord({ meta, bytes: 0, crc: 0 }), false);
  }

  /** Begins or continues the copy of a peer's snapshot. */
  async receive(snapshot: Snapshot): Promise<SnapshotWriter> {
    const before = this.#received;
    if (before !== null && isSameSnapshot(before.record.snapshot, snapshot)) return before;
    // An earlier transfer that is complete is not discarded, since it may be installed and wait to be
    // written. `replace` deletes it later.
    if (before !== null && !this.#whole.includes(before.record)) await before.discard();
    this.#received = this.#writer(this.#newRecord(snapshot), true);
    return this.#received;
  }

  /** Returns null if there is no such snapshot. Throws if its chunk is missing or damaged. */
  async readChunk(snapshot: Snapshot, offset: number): Promise<Uint8Array | null> {
    const record = this.#find(snapshot);
    if (record === undefined || offset >= snapshot.bytes || offset % record.chunkBytes !== 0) return null;
    const value = await this.#options.store.get(chunkKey(record.id, offset));
    const data = value === null ? null : decodeChunk(value, record.id, offset);
    // A chunk may be missing if the snapshot was deleted during the read.
    if (data !== null || this.#find(snapshot) === undefined) return data;
    throw this.#options.damaged(`the snapshot at ${snapshot.meta.index} is damaged at byte ${offset}`);
  }

  /**
   * Makes `snapshot` the current one, unless it is null, and drops the data that nobody needs any more.
   * @param pinned earlier snapshots whose data stay
   * @returns the operations that do it on disk
   */
  replace(snapshot: Snapshot | null, pinned: readonly Snapshot[]): StoreOperation[] {
    const operations: StoreOperation[] = [];
    if (snapshot !== null) {
      const next = this.#find(snapshot);
      if (next === undefined) throw new Error(`the data of snapshot ${snapshot.meta.index} are not stored`);
      this.#current = next;
      operations.push({ type: 'put', key: SNAPSHOT_KEY, value: encodeSnapshotRecord(next) });
    }
    const index = this.#current?.snapshot.meta.index ?? 0;
    const received = this.#received?.record;
    // A received snapshot that is now current, or that the log has passed, has no transfer left to resume.
    if (received !== undefined && received.snapshot.meta.index <= index) {
      this.#received = null;
      operations.push({ type: 'delete', key: RECEIVED_KEY });
      if (!this.#whole.includes(received)) operations.push(...deletionsOf(received));
    }
    const isNeeded = (record: SnapshotRecord): boolean =>
      record.id === this.#current?.id ||
      record.snapshot.meta.index > index ||
      pinned.some((each) => isSameSnapshot(each, record.snapshot));
    for (const record of this.#whole) if (!isNeeded(record)) operations.push(...deletionsOf(record));
    this.#whole = this.#whole.filter(isNeeded);
    return operations;
  }

  #find(snapshot: Snapshot): SnapshotRecord | undefined {
    return this.#whole.find((record) => isSameSnapshot(record.snapshot, snapshot));
  }

  #newRecord(snapshot: Snapshot): SnapshotRecord {
    this.#lastId += 1;
    return { id: this.#lastId, snapshot, chunkBytes: 0, stored: { bytes: 0, crc: 0 } };
  }

  #writer(record: SnapshotRecord, isReceived: boolean): ChunkWriter {
    const { store } = this.#options;
    return new ChunkWriter({
      store,
      record,
      isReceived,
      onChange: (changed, isWhole) => {
        this.#whole = this.#whole.filter(({ id }) => id !== changed.id);
        if (isWhole) this.#whole.push(changed);
        else if (this.#received?.record.id === changed.id) this.#received = null;
      },
    });
  }

  async #load(key: Uint8Array): Promise<SnapshotRecord | null> {
    const value = await this.#options.store.get(key);
    const record = value === null ? null : decodeSnapshotRecord(value);
    if (value !== null && record === null)
      throw this.#options.damaged("the checksum of a snapshot's record is wrong");
    return record;
  }

  /** Deletes the chunks of snapshots with ids in `[from, to)`, which a crash has left behind. */
  async #removeOrphans(from: number, to: number): Promise<void> {
    const { store } = this.#options;
    for (;;) {
      const rows = await store.range({
        gte: chunkKey(from, 0),
        lt: chunkKey(to, 0),
        limit: ORPHANS_PER_READ,
      });
      if (rows.length === 0) return;
      await store.write(rows.map(([key]) => ({ type: 'delete', key })));
    }
  }
}
