import { crc32 } from 'node:zlib';
import type { Configuration, Entry, EntryKind, HardState, Snapshot } from '../../raft/index.ts';
import { readUint64, writeUint64 } from './keys.ts';

/**
 * Every value starts with the CRC-32 of the rest. The rest repeats the key's numbers, so that a value under
 * the wrong key is noticed too. Decoders return null for anything damaged.
 */
const CRC_BYTES = 4;
/**
 * The size of an entry's header: its own checksum, that of the previous entry, index and term (eight bytes
 * each), and the kind.
 */
const ENTRY_HEADER_BYTES = CRC_BYTES + 4 + 8 + 8 + 1;
const CHUNK_HEADER_BYTES = CRC_BYTES + 8 + 8;
const HARD_STATE_HEADER_BYTES = CRC_BYTES + 8 + 8;
const SNAPSHOT_HEADER_BYTES = CRC_BYTES + 8 + 8 + 8 + 8 + 4 + 4 + 8 + 4;
const KINDS: readonly EntryKind[] = ['noop', 'command', 'config'];

/**
 * An entry with its checksum and that of the previous entry. The chain of checksums reveals an old entry that
 * has reappeared.
 */
export interface StoredEntry {
  readonly entry: Entry;
  readonly crc: number;
  readonly previousCrc: number;
}

/** Describes a snapshot and how much of its data is stored. */
export interface SnapshotRecord {
  /** The id under which the snapshot's chunks are stored. */
  readonly id: number;
  readonly snapshot: Snapshot;
  /** The size of all chunks but the last; 0 without data. */
  readonly chunkBytes: number;
  /** How many bytes are stored, and their checksum. */
  readonly stored: { readonly bytes: number; readonly crc: number };
}

export function encodeEntry(entry: Entry, previousCrc: number): { value: Buffer; crc: number } {
  const value = Buffer.allocUnsafe(ENTRY_HEADER_BYTES + entry.data.byteLength);
  value.writeUInt32BE(previousCrc, 4);
  writeUint64(value, entry.index, 8);
  writeUint64(value, entry.term, 16);
  value[24] = KINDS.indexOf(entry.kind);
  value.set(entry.data, ENTRY_HEADER_BYTES);
  return { value, crc: seal(value) };
}

/**
 * Decodes an entry, or returns `null` if it is damaged. The entry's data are a view of `bytes`, not a copy.
 */
export function decodeEntry(bytes: Uint8Array): StoredEntry | null {
  const value = unseal(bytes, ENTRY_HEADER_BYTES);
  const kind = KINDS[value?.[24] ?? KINDS.length];
  if (value === null || kind === undefined) return null;
  const data = bytes.subarray(ENTRY_HEADER_BYTES);
  return {
    entry: { index: readUint64(value, 8), term: readUint64(value, 16), kind, data },
    crc: value.readUInt32BE(0),
    previousCrc: value.readUInt32BE(4),
  };
}

export function encodeHardState(state: HardState): Buffer {
  const vote = Buffer.from(state.votedFor ?? '');
  const value = Buffer.allocUnsafe(HARD_STATE_HEADER_BYTES + vote.byteLength);
  writeUint64(value, state.term, 4);
  writeUint64(value, state.commit, 12);
  value.set(vote, HARD_STATE_HEADER_BYTES);
  seal(value);
  return value;
}

export function decodeHardState(bytes: Uint8Array): HardState | null {
  const value = unseal(bytes, HARD_STATE_HEADER_BYTES);
  if (value === null) return null;
  const vote = value.toString('utf8', HARD_STATE_HEADER_BYTES);
  return { term: readUint64(value, 4), commit: readUint64(value, 12), votedFor: vote === '' ? null : vote };
}

export function encodeBootCount(count: number): Buffer {
  const value = Buffer.allocUnsafe(CRC_BYTES + 8);
  writeUint64(value, count, CRC_BYTES);
  seal(value);
  return value;
}

export function decodeBootCount(bytes: Uint8Array): number | null {
  const value = unseal(bytes, CRC_BYTES + 8);
  return value === null ? null : readUint64(value, CRC_BYTES);
}

export function encodeChunk(snapshot: number, offset: number, data: Uint8Array): Buffer {
  const value = Buffer.allocUnsafe(CHUNK_HEADER_BYTES + data.byteLength);
  writeUint64(value, snapshot, 4);
  writeUint64(value, offset, 12);
  value.set(data, CHUNK_HEADER_BYTES);
  seal(value);
  return value;
}

/** Returns null unless the value is the chunk of this snapshot at this offset. */
export function decodeChunk(bytes: Uint8Array, snapshot: number, offset: number): Uint8Array | null {
  const value = unseal(bytes, CHUNK_HEADER_BYTES);
  if (value === null || readUint64(value, 4) !== snapshot || readUint64(value, 12) !== offset) return null;
  return bytes.subarray(CHUNK_HEADER_BYTES);
}

export function encodeSnapshotRecord({ id, snapshot, chunkBytes, stored }: SnapshotRecord): Buffer {
  const { index, term, configuration: members } = snapshot.meta;
  const configuration = Buffer.from(JSON.stringify(members));
  const value = Buffer.allocUnsafe(SNAPSHOT_HEADER_BYTES + configuration.byteLength);
  writeUint64(value, id, 4);
  writeUint64(value, index, 12);
  writeUint64(value, term, 20);
  writeUint64(value, snapshot.bytes, 28);
  value.writeUInt32BE(snapshot.crc, 36);
  value.writeUInt32BE(chunkBytes, 40);
  writeUint64(value, stored.bytes, 44);
  value.writeUInt32BE(stored.crc, 52);
  value.set(configuration, SNAPSHOT_HEADER_BYTES);
  seal(value);
  return value;
}

export function decodeSnapshotRecord(bytes: Uint8Array): SnapshotRecord | null {
  const value = unseal(bytes, SNAPSHOT_HEADER_BYTES);
  if (value === null) return null;
  // The JSON needs no validation, since `encodeSnapshotRecord` wrote it and the checksum is right.
  const configuration = JSON.parse(value.toString('utf8', SNAPSHOT_HEADER_BYTES)) as Configuration;
  return {
    id: readUint64(value, 4),
    snapshot: {
      meta: { index: readUint64(value, 12), term: readUint64(value, 20), configuration },
      bytes: readUint64(value, 28),
      crc: value.readUInt32BE(36),
    },
    chunkBytes: value.readUInt32BE(40),
    stored: { bytes: readUint64(value, 44), crc: value.readUInt32BE(52) },
  };
}

function seal(value: Buffer): number {
  const crc = crc32(value.subarray(CRC_BYTES));
  value.writeUInt32BE(crc, 0);
  return crc;
}

function unseal(bytes: Uint8Array, leastBytes: number): Buffer | null {
  if (bytes.byteLength < leastBytes) return null;
  const value = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return crc32(value.subarray(CRC_BYTES)) === value.readUInt32BE(0) ? value : null;
}
