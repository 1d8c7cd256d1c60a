import { RaftInvariantError } from './errors.ts';
import { crc32, isSameSnapshot } from './snapshot-data.ts';
import type { RaftStorage, SnapshotWriter, StorageWrite, StoredState } from './storage.ts';
import type { Entry, HardState, Snapshot, SnapshotMeta } from './types.ts';

/**
 * Keeps a member's state in memory, under the same contract as the durable storage. The data survives `close`
 * but not the process.
 */
export class MemoryStorage implements RaftStorage {
  #hardState: HardState = { term: 0, votedFor: null, commit: 0 };
  #snapshot: Snapshot | null = null;
  #entries: Entry[] = [];
  /** Data of finished snapshots. */
  #finished: MemoryWriter[] = [];
  #received: MemoryWriter | null = null;
  #open = false;

  /** Opens the storage and returns what it has. */
  load(): Promise<StoredState> {
    this.#open = true;
    const current = this.#snapshot;
    this.#finished = this.#finished.filter(
      ({ snapshot }) => current !== null && isSameSnapshot(snapshot, current),
    );
    return Promise.resolve({
      hardState: this.#hardState,
      snapshot: this.#snapshot,
      entries: [...this.#entries],
    });
  }

  /** Stores one batch. Rejects if the storage is not open. */
  async write(batch: StorageWrite): Promise<void> {
    this.#mustBeOpen();
    if (batch.snapshot !== null) this.#takeSnapshot(batch.snapshot);
    if (batch.entries.length > 0) this.#append(batch.entries);
    if (batch.hardState !== null) this.#hardState = batch.hardState;
    const current = this.#snapshot;
    if (current === null) return;
    if (this.#received !== null && this.#received.snapshot.meta.index <= current.meta.index)
      this.#received = null;
    const kept = [current, ...batch.pinned];
    this.#finished = this.#finished.filter(
      ({ snapshot }) =>
        snapshot.meta.index > current.meta.index || kept.some((each) => isSameSnapshot(each, snapshot)),
    );
  }

  /** Begins a snapshot of this member's state. */
  async createSnapshot(meta: SnapshotMeta): Promise<SnapshotWriter> {
    this.#mustBeOpen();
    return new MemoryWriter(meta, null, this.#changed);
  }

  /** Begins or continues a copy of a peer's snapshot. */
  async receiveSnapshot(snapshot: Snapshot): Promise<SnapshotWriter> {
    this.#mustBeOpen();
    const before = this.#received;
    if (before?.copies(snapshot) === true) return before;
    // A finished snapshot is not discarded, because it may be installed already and wait to be written.
    if (before !== null && !this.#finished.includes(before)) await before.discard();
    this.#received = new MemoryWriter(snapshot.meta, snapshot, this.#changed);
    return this.#received;
  }

  /** Returns a chunk of a finished snapshot, or null. */
  async readChunk(snapshot: Snapshot, offset: number): Promise<Uint8Array | null> {
    this.#mustBeOpen();
    const found = this.#finished.find((each) => isSameSnapshot(each.snapshot, snapshot));
    return found?.chunks.get(offset) ?? null;
  }

  /** Closes the storage. Another node may load it afterwards. */
  close(): Promise<void> {
    this.#open = false;
    return Promise.resolve();
  }

  readonly #changed = (writer: MemoryWriter, isFinished: boolean): void => {
    this.#mustBeOpen();
    this.#finished = this.#finished.filter((each) => each !== writer);
    if (isFinished) this.#finished.push(writer);
    else if (this.#received === writer) this.#received = null;
  };

  #takeSnapshot(snapshot: Snapshot): void {
    const { index, term } = snapshot.meta;
    if (index < (this.#snapshot?.meta.index ?? 0))
      throw new RaftInvariantError(`snapshot ${index} is older than the stored one`);
    if (!this.#finished.some((each) => isSameSnapshot(each.snapshot, snapshot)))
      throw new RaftInvariantError(`the data of snapshot ${index} are not stored`);
    const covered = this.#entries.find((entry) => entry.index === index);
    const follows = index === (this.#snapshot?.meta.index ?? 0) || covered?.term === term;
    this.#entries = follows ? this.#entries.filter((entry) => entry.index > index) : [];
    this.#snapshot = snapshot;
  }

  #append(entries: readonly Entry[]): void {
    const base = this.#snapshot?.meta.index ?? 0;
    const first = entries[0]?.index ?? 0;
    if (first <= base || first > base + this.#entries.length + 1) {
      throw new RaftInvariantError(
        `cannot append at ${first}: the log has the entries ${base + 1} to ${base + this.#entries.length}`,
      );
    }
    this.#entries.length = first - base - 1;
    for (const entry of entries) this.#entries.push(entry);
  }

  #mustBeOpen(): void {
    if (!this.#open) throw new RaftInvariantError('the storage was used before load or after close');
  }
}

class MemoryWriter implements SnapshotWriter {
  /** The chunks of the data, by offset. */
  readonly chunks = new Map<number, Uint8Array>();
  readonly #expected: Snapshot | null;
  readonly #meta: SnapshotMeta;
  readonly #onChange: (writer: MemoryWriter, isFinished: boolean) => void;
  offset = 0;
  #crc = 0;

  constructor(
    meta: SnapshotMeta,
    expected: Snapshot | null,
    onChange: (writer: MemoryWriter, isFinished: boolean) => void,
  ) {
    this.#meta = meta;
    this.#expected = expected;
    this.#onChange = onChange;
  }

  /** Whether this writer receives exactly this snapshot from a peer. */
  copies(snapshot: Snapshot): boolean {
    return this.#expected !== null && isSameSnapshot(this.#expected, snapshot);
  }

  get snapshot(): Snapshot {
    return { meta: this.#meta, bytes: this.offset, crc: this.#crc };
  }

  async append(chunk: Uint8Array): Promise<void> {
    this.chunks.set(this.offset, chunk);
    this.offset += chunk.length;
    this.#crc = crc32(chunk, this.#crc);
  }

  async finish(): Promise<Snapshot | null> {
    const isRight = this.#expected === null || this.copies(this.snapshot);
    this.#onChange(this, isRight);
    return isRight ? this.snapshot : null;
  }

  async discard(): Promise<void> {
    this.#onChange(this, false);
  }
}
