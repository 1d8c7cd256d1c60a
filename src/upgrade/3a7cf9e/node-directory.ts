import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import * as z from 'zod';
import { DEFAULT_LIMITS, newGroup } from '../../../raft/index.ts';
import {
  chunkKey,
  damageError,
  decodeEntry,
  encodeChunk,
  encodeEntry,
  encodeSnapshotRecord,
  entryKey,
  SNAPSHOT_KEY,
  type UpgradeParts,
} from '../../log/index.ts';
import type { Disk, KeyValueStore } from '../../platform/disk/disk.ts';
import { decodeStored, encodeStored } from '../../platform/encoding/msgpack.ts';
import { convertLog } from './convert-log.ts';
import { hasOldSnapshot, readOldLog } from './stored-log.ts';

/**
 * The key under which the converted rows wait until they replace those of 0.0.0. No release reads it
 * otherwise.
 */
const JOURNAL_KEY = Buffer.from('J');

type Row = [key: Uint8Array, value: Uint8Array];

/** The `group.json` of 0.0.0. Release 0.1.0 also wrote version 1, but added `id` and `joinedAt`. */
const oldGroupSchema = z.strictObject({
  version: z.literal(1),
  members: z.array(z.strictObject({ id: z.string(), address: z.string(), directoryId: z.string() })).min(1),
});
type OldGroup = z.infer<typeof oldGroupSchema>;

/**
 * Migrates the directory of a node of 0.0.0, and leaves any other alone. After a crash the next start continues.
 *
 * 1. The converted log is stored beside the old one. 0.0.0 can still start on the directory.
 * 2. The number of the format is raised. From here on 0.0.0 refuses the directory as newer.
 * 3. One write puts the converted log in the place of the old one.
 * 4. `group.json` is rewritten, which ends the migration.
 *
 * @returns whether it migrated the directory
 * @throws EvenkeelError `corrupt` before anything is replaced
 */
export async function upgradeNodeDirectory(parts: UpgradeParts): Promise<boolean> {
  const { disk, directory } = parts;
  const path = join(directory, 'group.json');
  const old = await readOldGroup(disk, path);
  if (old === null) {
    if (parts.formatVersion > 1 || !(await hasOldSnapshot(parts))) return false;
    throw damageError(
      directory,
      'release 0.0.0 wrote it, but its group.json is missing or not of that release',
    );
  }
  if (parts.formatVersion === 1) {
    await writeJournal(parts, old);
    await parts.raiseFormat();
  }
  await applyJournal(parts.store);
  await renewMark(parts);
  // The group's id is derived from the list of members, which is the same on all of them.
  const group = { version: 1, id: old.members[0]?.directoryId, joinedAt: 0, members: old.members };
  await disk.replaceFile(path, Buffer.from(`${JSON.stringify(group, null, 2)}\n`));
  return true;
}

async function readOldGroup(disk: Disk, path: string): Promise<OldGroup | null> {
  const bytes = await disk.readFile(path);
  if (bytes === null) return null;
  try {
    return oldGroupSchema.parse(JSON.parse(Buffer.from(bytes).toString('utf8')));
  } catch {
    // The file is not from 0.0.0. Today's reader will accept it, or say what is wrong with it.
    return null;
  }
}

async function writeJournal(parts: UpgradeParts, { members }: OldGroup): Promise<void> {
  const old = await readOldLog(parts);
  const { snapshot, entries } = convertLog(old);
  const rows: Row[] = [];
  if (snapshot !== null) {
    const { index, term, data } = snapshot;
    // The next id is skipped, since a crash may have left chunks under it. The first start deletes the chunks
    // of all other ids.
    const id = (old.snapshot?.id ?? 0) + 2;
    const chunkBytes = await writeChunks(parts.store, id, data);
    const places = members.map((each) => [each.id, { address: each.address, directory: each.directoryId }]);
    const meta = { index, term, configuration: newGroup(Object.fromEntries(places)) };
    const stored = { bytes: data.length, crc: crc32(data) };
    rows.push([
      SNAPSHOT_KEY,
      encodeSnapshotRecord({ id, snapshot: { meta, ...stored }, chunkBytes, stored }),
    ]);
  }
  let previousCrc = 0;
  for (const entry of entries) {
    const { value, crc } = encodeEntry(entry, previousCrc);
    rows.push([entryKey(entry.index), value]);
    previousCrc = crc;
  }
  await parts.store.write([{ type: 'put', key: JOURNAL_KEY, value: new Uint8Array(encodeStored(rows)) }]);
}

/** Stores a snapshot's data in chunks, and returns the size of a chunk. */
async function writeChunks(store: KeyValueStore, id: number, data: Uint8Array): Promise<number> {
  const chunkBytes = Math.min(DEFAULT_LIMITS.snapshotChunkBytes, data.length);
  for (let offset = 0; offset < data.length; offset += chunkBytes) {
    const value = encodeChunk(id, offset, data.subarray(offset, offset + chunkBytes));
    await store.write([{ type: 'put', key: chunkKey(id, offset), value }]);
  }
  return chunkBytes;
}

async function applyJournal(store: KeyValueStore): Promise<void> {
  const journal = await store.get(JOURNAL_KEY);
  if (journal === null) return;
  const puts = (decodeStored(journal) as Row[]).map(([key, value]) => ({ type: 'put', key, value }) as const);
  await store.write([...puts, { type: 'delete', key: JOURNAL_KEY }]);
}

/** Updates the mark's checksum of its last entry, which the translation has changed. */
async function renewMark({ store, mark }: UpgradeParts): Promise<void> {
  const value = await store.get(entryKey(mark.value.lastIndex));
  const stored = value && decodeEntry(value);
  if (stored !== null) await mark.set({ ...mark.value, lastCrc: stored.crc });
}
