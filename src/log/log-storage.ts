import type {
  Entry,
  HardState,
  RaftStorage,
  Snapshot,
  SnapshotMeta,
  SnapshotWriter,
  StorageWrite,
  StoredState,
} from '../../raft/index.ts';
import type { KeyValueStore, StoreOperation } from '../platform/disk/disk.ts';
import { CoveredEntries } from './covered-entries.ts';
import { damageError } from './damage.ts';
import { GuardedStore } from './guarded-store.ts';
import { ENTRIES_END, HARD_STATE_KEY, entryKey } from './keys.ts';
import { LogTail } from './log-tail.ts';
import type { LossWatch } from './loss-watch.ts';
import { missingFrom, type Mark, type MarkValue } from './mark.ts';
import { decodeEntry, decodeHardState, encodeEntry, encodeHardState } from './records.ts';
import { SnapshotStore } from './snapshot-store.ts';

const NEW_HARD_STATE: HardState = { term: 0, votedFor: null, commit: 0 };
/** How many entries are read at a time while the log is loaded. */
const LOAD_PAGE = 1_000;

export interface LogStorageOptions {
  readonly store: KeyValueStore;
  readonly mark: Mark;
  readonly loss?: LossWatch | undefined;
  /** The directory's path, for error messages. */
  readonly directory: string;
  /** Is called after the store has closed, to release the directory's lock. */
  readonly onClosed: () => Promise<void>;
}

/**
 * The durable side of one member, in a key-value store. Each write is one synced batch.
 * `load` must come before the first `write`. It rejects with `corrupt` if anything stored is damaged or
 * missing (hazards 25, 31, 32), and so does `readChunk`.
 */
export class LogStorage implements RaftStorage {
  readonly #options: LogStorageOptions;
  readonly #store: GuardedStore;
  readonly #snapshots: SnapshotStore;
  #tail: LogTail | null = null;
  readonly #covered = new CoveredEntries();
  #hardState: HardState = NEW_HARD_STATE;
  /** The index of the snapshot that is on disk. During a write, the tail may already have a later one. */
  #storedBase = 0;
  #hasWrittenSinceTidy = false;
  #tidying: Promise<void> | null = null;
  #writing = false;
  #closed = false;

  constructor(options: LogStorageOptions) {
    this.#options = options;
    this.#store = new GuardedStore(options.store, options.loss);
    this.#snapshots = new SnapshotStore({ store: this.#store, damaged: (what) => this.#damaged(what) });
  }

  async load(): Promise<StoredState> {
    const { mark } = this.#options;
    const tail = new LogTail();
    this.#hardState = await this.#loadHardState();
    const snapshot = await this.#snapshots.load();
    if (snapshot !== null) tail.dropTo(snapshot.meta.index);
    const entries = await this.#loadEntries(tail);
    const missing = missingFrom(mark.value, {
      hardState: this.#hardState,
      baseIndex: tail.base,
      lastIndex: tail.lastIndex,
      entryAt: (index) => tail.at(index),
    });
    if (missing !== null) throw this.#damaged(missing);
    await this.#covered.load(this.#store, tail.base);
    this.#tail = tail;
    this.#storedBase = tail.base;
    // The deleted ranges are compacted now, since an earlier process may have deleted much without getting
    // the space back.
    this.#store.reclaim(this.#covered.deleted);
    this.#store.reclaim(this.#snapshots.deleted);
    return { hardState: this.#hardState, snapshot, entries };
  }

  async write(batch: StorageWrite): Promise<void> {
    const tail = this.#tail;
    if (tail === null || this.#closed) throw new Error('the storage was written before load or after close');
    if (this.#writing) throw new Error('two storage writes overlap');
    if (this.#options.mark.failure !== null) this.#store.fail(this.#options.mark.failure);
    if (!this.#store.isWritable) return this.#store.refuse();
    this.#writing = true;
    try {
      await this.#write(batch, tail);
    } catch (error) {
      this.#store.fail(error);
      throw error;
    } finally {
      this.#writing = false;
    }
  }

  async createSnapshot(meta: SnapshotMeta): Promise<SnapshotWriter> {
    return this.#snapshots.create(meta);
  }

  receiveSnapshot(snapshot: Snapshot): Promise<SnapshotWriter> {
    return this.#snapshots.receive(snapshot);
  }

  readChunk(snapshot: Snapshot, offset: number): Promise<Uint8Array | null> {
    // After the files are lost, no chunk is read. A missing chunk would count as damage, and stop the member.
    if (this.#options.loss?.isLost === true) return Promise.resolve(null);
    return this.#snapshots.readChunk(snapshot, offset);
  }

  /**
   * Deletes the entries that the snapshot covers. Writes do that in passing, so this acts only if there was
   * none since the last call. Call it regularly.
   */
  async tidy(): Promise<void> {
    if (this.#hasWrittenSinceTidy) this.#hasWrittenSinceTidy = false;
    else await (this.#tidying ??= this.#deleteCovered().finally(() => (this.#tidying = null)));
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    const { mark, store, onClosed } = this.#options;
    if (this.#tidying !== null) await this.#tidying.catch(() => {});
    const closed = await Promise.allSettled([mark.close(), store.close()]);
    await onClosed();
    const failed = closed.find((result) => result.status === 'rejected');
    if (failed !== undefined) throw failed.reason;
  }

  async #deleteCovered(): Promise<void> {
    const mayGoOn = (): boolean =>
      this.#tail !== null &&
      !this.#closed &&
      !this.#hasWrittenSinceTidy &&
      this.#covered.remainUpTo(this.#storedBase);
    while (mayGoOn()) {
      await this.#covered.skipMissing(this.#store, this.#storedBase);
      if (mayGoOn()) await this.#store.write(this.#covered.takeDeletions(this.#storedBase, 0));
      this.#store.reclaim(this.#covered.deleted);
    }
  }

  async #write(batch: StorageWrite, tail: LogTail): Promise<void> {
    const { mark } = this.#options;
    this.#check(batch, tail);
    const lowered = this.#loweredMark(batch, tail);
    // A lowered mark is synced before the write, because a mark ahead of the store would look like lost data.
    // A write that lowers nothing starts without waiting.
    if (lowered !== null) await mark.set(lowered);
    const operations = this.#snapshots.replace(batch.snapshot, batch.pinned);
    const changesSnapshots = operations.length > 0;
    if (batch.snapshot !== null) this.#takeSnapshot(batch.snapshot, tail, operations);
    this.#append(batch.entries, tail, operations);
    if (batch.hardState !== null) {
      operations.push({ type: 'put', key: HARD_STATE_KEY, value: encodeHardState(batch.hardState) });
    }
    if (operations.length === 0) return;
    const deletions = this.#covered.takeDeletions(tail.base, batch.entries.length);
    operations.push(...deletions);
    this.#hasWrittenSinceTidy = true;
    await this.#store.write(operations);
    this.#storedBase = tail.base;
    if (deletions.length > 0) this.#store.reclaim(this.#covered.deleted);
    if (changesSnapshots) this.#store.reclaim(this.#snapshots.deleted);
    const before = this.#hardState;
    this.#hardState = batch.hardState ?? before;
    const changed = before.term !== this.#hardState.term || before.votedFor !== this.#hardState.votedFor;
    if (changed) await mark.set(this.#markOf(tail));
    else mark.raise(this.#markOf(tail));
  }

  #check(batch: StorageWrite, tail: LogTail): void {
    const { snapshot, entries } = batch;
    if (snapshot !== null && snapshot.meta.index < tail.base) {
      throw new Error(`snapshot ${snapshot.meta.index} is older than the stored one at ${tail.base}`);
    }
    const base = Math.max(tail.base, snapshot?.meta.index ?? 0);
    const last = snapshot === null || keepsRest(tail, snapshot) ? Math.max(tail.lastIndex, base) : base;
    const first = entries[0]?.index ?? last + 1;
    if (first <= base || first > last + 1) {
      throw new Error(`cannot append at ${first}: the log has the entries ${base + 1} to ${last}`);
    }
  }

  /**
   * Returns the mark lowered to before the entries that the batch removes, or `null` if the mark covers none
   * of them.
   */
  #loweredMark(batch: StorageWrite, tail: LogTail): MarkValue | null {
    const { snapshot, entries } = batch;
    let keep = tail.lastIndex;
    const first = entries[0]?.index;
    if (first !== undefined) keep = Math.min(keep, first - 1);
    if (snapshot !== null && !keepsRest(tail, snapshot)) keep = tail.base;
    keep = Math.max(keep, tail.base);
    const { mark } = this.#options;
    if (keep >= mark.value.lastIndex) return null;
    const { term, crc } = keep === tail.base ? { term: 0, crc: 0 } : tail.at(keep);
    return { ...mark.value, lastIndex: keep, lastTerm: term, lastCrc: crc };
  }

  /**
   * Drops the log up to the snapshot, and later entries that differ from the leader's. Entries that it covers are
   * deleted gradually.
   */
  #takeSnapshot(snapshot: Snapshot, tail: LogTail, operations: StoreOperation[]): void {
    const { index } = snapshot.meta;
    if (!keepsRest(tail, snapshot)) {
      for (let entry = index + 1; entry <= tail.lastIndex; entry += 1) {
        operations.push({ type: 'delete', key: entryKey(entry) });
      }
      tail.truncate(tail.base);
    }
    tail.dropTo(index);
  }

  #append(entries: readonly Entry[], tail: LogTail, operations: StoreOperation[]): void {
    const first = entries[0]?.index;
    if (first === undefined) return;
    const oldLast = tail.lastIndex;
    tail.truncate(first - 1);
    for (const entry of entries) {
      if (entry.index !== tail.lastIndex + 1)
        throw new Error(`entry ${entry.index} cannot follow ${tail.lastIndex}`);
      const { value, crc } = encodeEntry(entry, tail.lastCrc);
      operations.push({ type: 'put', key: entryKey(entry.index), value });
      tail.push(entry.term, crc);
    }
    for (let index = tail.lastIndex + 1; index <= oldLast; index += 1) {
      operations.push({ type: 'delete', key: entryKey(index) });
    }
  }

  #markOf(tail: LogTail): MarkValue {
    const { term, votedFor } = this.#hardState;
    const lastIndex = tail.lastIndex;
    const last = lastIndex > tail.base ? tail.at(lastIndex) : { term: 0, crc: 0 };
    const { boot } = this.#options.mark.value;
    return { boot, term, votedFor, lastIndex, lastTerm: last.term, lastCrc: last.crc };
  }

  async #loadHardState(): Promise<HardState> {
    const value = await this.#store.get(HARD_STATE_KEY);
    if (value === null) return NEW_HARD_STATE;
    const state = decodeHardState(value);
    if (state === null) throw this.#damaged('the checksum of term and vote is wrong');
    return state;
  }

  async #loadEntries(tail: LogTail): Promise<Entry[]> {
    const entries: Entry[] = [];
    for (;;) {
      const next = tail.lastIndex + 1;
      const rows = await this.#store.range({
        gte: entryKey(next),
        lt: ENTRIES_END,
        limit: LOAD_PAGE,
      });
      for (const [key, value] of rows) entries.push(this.#checkedEntry(key, value, tail));
      if (rows.length < LOAD_PAGE) return entries;
    }
  }

  #checkedEntry(key: Uint8Array, value: Uint8Array, tail: LogTail): Entry {
    const expected = tail.lastIndex + 1;
    if (Buffer.compare(key, entryKey(expected)) !== 0) throw this.#damaged(`entry ${expected} is missing`);
    const stored = decodeEntry(value);
    if (stored === null || stored.entry.index !== expected) {
      throw this.#damaged(`the checksum of entry ${expected} is wrong`);
    }
    if (tail.lastIndex > tail.base && stored.previousCrc !== tail.lastCrc) {
      throw this.#damaged(`entry ${expected} does not follow the entry before it`);
    }
    tail.push(stored.entry.term, stored.crc);
    return stored.entry;
  }

  #damaged(what: string): Error {
    return damageError(this.#options.directory, what);
  }
}

/**
 * Whether the entries after a new snapshot stay. They do only if the log has the snapshot's last entry with
 * the same term (Raft paper, section 7).
 */
function keepsRest(tail: LogTail, snapshot: Snapshot): boolean {
  const { index, term } = snapshot.meta;
  if (index === tail.base) return true;
  return index < tail.lastIndex + 1 && tail.at(index).term === term;
}
