import { crc32 } from 'node:zlib';
import type { Entry } from '../../../raft/index.ts';
import {
  damageError,
  decodeEntry,
  decodeHardState,
  ENTRIES_END,
  entryKey,
  HARD_STATE_KEY,
  missingFrom,
  SNAPSHOT_KEY,
  type StoredEntry,
  type UpgradeParts,
} from '../../log/index.ts';
import { decodeStored } from '../../platform/encoding/msgpack.ts';
import type { OldSnapshot } from './snapshot.ts';

const ENTRIES_PER_READ = 1_000;
const SNAPSHOT_RECORD_BYTES = 44;
const CHUNK_HEADER_BYTES = 16;

interface StoredSnapshot {
  /** The id under which the snapshot's chunks are stored. */
  readonly id: number;
  readonly index: number;
  readonly term: number;
  readonly content: OldSnapshot;
}

/** What the store of a node of 0.0.0 has. */
export interface OldLog {
  readonly snapshot: StoredSnapshot | null;
  /** The entries after the snapshot. */
  readonly entries: readonly Entry[];
  /** The index up to which the member knew the entries to be committed. Later ones may be committed too. */
  readonly commit: number;
}

/**
 * Reads and checks the whole log. Entries, term and vote have today's framing; the snapshot has another.
 * @throws EvenkeelError `corrupt` if anything is damaged or missing
 */
export async function readOldLog(parts: UpgradeParts): Promise<OldLog> {
  const { store, mark, directory } = parts;
  const stored = await store.get(HARD_STATE_KEY);
  const hardState = stored === null ? { term: 0, votedFor: null, commit: 0 } : decodeHardState(stored);
  if (hardState === null) throw damageError(directory, 'the checksum of term and vote is wrong');
  const snapshot = await readSnapshot(parts);
  const baseIndex = snapshot?.index ?? 0;
  const entries = await readEntries(parts, baseIndex);
  const missing = missingFrom(mark.value, {
    hardState,
    baseIndex,
    lastIndex: baseIndex + entries.length,
    entryAt(index) {
      const { entry, crc } = entries[index - baseIndex - 1] as StoredEntry;
      return { term: entry.term, crc };
    },
  });
  if (missing !== null) throw damageError(directory, missing);
  return { snapshot, entries: entries.map(({ entry }) => entry), commit: hardState.commit };
}

/**
 * Whether the store has a snapshot of 0.0.0. Its record has the start of JSON at an offset where today's has
 * a zero byte.
 */
export async function hasOldSnapshot({ store }: UpgradeParts): Promise<boolean> {
  return (await store.get(SNAPSHOT_KEY))?.[SNAPSHOT_RECORD_BYTES] === '{'.charCodeAt(0);
}

async function readEntries({ store, directory }: UpgradeParts, baseIndex: number): Promise<StoredEntry[]> {
  const entries: StoredEntry[] = [];
  for (;;) {
    const gte = entryKey(baseIndex + entries.length + 1);
    const rows = await store.range({ gte, lt: ENTRIES_END, limit: ENTRIES_PER_READ });
    for (const [, value] of rows) {
      const index = baseIndex + entries.length + 1;
      const stored = decodeEntry(value);
      const previous = entries.at(-1);
      if (stored?.entry.index !== index || (previous !== undefined && stored.previousCrc !== previous.crc))
        throw damageError(directory, `entry ${index} is missing, or its checksum is wrong`);
      entries.push(stored);
    }
    if (rows.length < ENTRIES_PER_READ) return entries;
  }
}

/**
 * Reads the snapshot of 0.0.0. Its record has a checksum, then id, index, term and size (eight bytes each),
 * the number of chunks and their checksum.
 */
async function readSnapshot({ store, directory }: UpgradeParts): Promise<StoredSnapshot | null> {
  const value = await store.get(SNAPSHOT_KEY);
  if (value === null) return null;
  const record = Buffer.from(value);
  if (record.length < SNAPSHOT_RECORD_BYTES || record.readUInt32BE(0) !== crc32(record.subarray(4)))
    throw damageError(directory, "the checksum of a snapshot's record is wrong");
  const id = Number(record.readBigUInt64BE(4));
  const index = Number(record.readBigUInt64BE(12));
  const term = Number(record.readBigUInt64BE(20));
  const chunks: Uint8Array[] = [];
  for (let number = 0; number < record.readUInt32BE(36); number++) {
    const chunk = await store.get(oldChunkKey(id, number));
    if (chunk !== null) chunks.push(chunk.subarray(CHUNK_HEADER_BYTES));
  }
  const data = Buffer.concat(chunks);
  if (data.length !== Number(record.readBigUInt64BE(28)) || crc32(data) !== record.readUInt32BE(40))
    throw damageError(directory, `the checksum of the snapshot at ${index} is wrong`);
  return { id, index, term, content: decodeStored(data) as OldSnapshot };
}

function oldChunkKey(id: number, number: number): Uint8Array {
  const key = Buffer.alloc(13);
  key.write('s');
  key.writeBigUInt64BE(BigInt(id), 1);
  key.writeUInt32BE(number, 9);
  return key;
}
