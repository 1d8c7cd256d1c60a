import { crc32 } from 'node:zlib';
import type { Snapshot, SnapshotWriter } from '../../raft/index.ts';
import type { KeyValueStore, StoreOperation } from '../platform/disk/disk.ts';
import { chunkKey, RECEIVED_KEY } from './keys.ts';
import { encodeChunk, encodeSnapshotRecord, type SnapshotRecord } from './records.ts';

interface ChunkWriterOptions {
  readonly store: KeyValueStore;
  readonly record: SnapshotRecord;
  /**
   * Whether the data come from a peer. The store then records how far they have come, so that a restart can
   * resume.
   */
  readonly isReceived: boolean;
  /** Called when the snapshot's data are complete (`isWhole`) or have been deleted. */
  readonly onChange: (record: SnapshotRecord, isWhole: boolean) => void;
}

/** Stores the data of one snapshot, one synced row for each chunk. */
export class ChunkWriter implements SnapshotWriter {
  readonly #options: ChunkWriterOptions;
  record: SnapshotRecord;

  constructor(options: ChunkWriterOptions) {
    this.#options = options;
    this.record = options.record;
  }

  get offset(): number {
    return this.record.stored.bytes;
  }

  async append(chunk: Uint8Array): Promise<void> {
    const { store, isReceived } = this.#options;
    const { id, chunkBytes, stored } = this.record;
    const next: SnapshotRecord = {
      ...this.record,
      chunkBytes: chunkBytes === 0 ? chunk.byteLength : chunkBytes,
      stored: { bytes: stored.bytes + chunk.byteLength, crc: crc32(chunk, stored.crc) },
    };
    const value = encodeChunk(id, stored.bytes, chunk);
    const operations: StoreOperation[] = [{ type: 'put', key: chunkKey(id, stored.bytes), value }];
    if (isReceived) operations.push({ type: 'put', key: RECEIVED_KEY, value: encodeSnapshotRecord(next) });
    await store.write(operations);
    this.record = next;
  }

  async finish(): Promise<Snapshot | null> {
    const { snapshot, stored } = this.record;
    const found = { ...snapshot, ...stored };
    if (this.#options.isReceived && (stored.bytes !== snapshot.bytes || stored.crc !== snapshot.crc)) {
      await this.discard();
      return null;
    }
    this.record = { ...this.record, snapshot: found };
    this.#options.onChange(this.record, true);
    return found;
  }

  async discard(): Promise<void> {
    const { store, isReceived, onChange } = this.#options;
    const operations = deletionsOf(this.record);
    if (isReceived) operations.push({ type: 'delete', key: RECEIVED_KEY });
    onChange(this.record, false);
    if (operations.length > 0) await store.write(operations);
  }
}

/** Deletes the data of a snapshot. */
export function deletionsOf({ id, chunkBytes, stored }: SnapshotRecord): StoreOperation[] {
  return Array.from({ length: Math.ceil(stored.bytes / chunkBytes) || 0 }, (_, chunk) => ({
    type: 'delete',
    key: chunkKey(id, chunk * chunkBytes),
  }));
}
