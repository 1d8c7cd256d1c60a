import { constants } from 'node:fs';
import { access, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { Disk, FixedFile, KeyValueStore } from './disk.ts';
import { codeOf } from './errors.ts';
import { createLevelDisk } from './leveldb-disk.ts';
import { EvenkeelError } from '../../errors.ts';
import { readTables } from './leveldb-tables.ts';

/** Matches the files that are copied, and not linked: LevelDB's manifests and write-ahead logs. */
const COPIED = /^(CURRENT|MANIFEST-\d+|\d+\.log)$/;

/**
 * The real disk for a program that must not change it. Whatever is written to a store stays in a temporary directory until
 * the store is closed. Files that are replaced stay in memory, and all other writes are dropped.
 */
export function createReadOnlyDisk(): Disk {
  const real = createLevelDisk();
  const replaced = new Map<string, Uint8Array>();
  return {
    openStore: (directory) => openCopy(real, directory),
    checkStore: (directory) => real.checkStore(directory),
    openFixedFile: (path, sizeBytes) => openInMemory(real, path, sizeBytes),
    makeDirectory: async () => {},
    replaceFile: async (path, data) => void replaced.set(path, data),
    // The directory's lock is not taken. LevelDB's own lock on the store is enough to detect a running node.
    lock: async () => async () => {},
    list: (directory) => real.list(directory),
    readFile: async (path) => replaced.get(path) ?? real.readFile(path),
    freeBytes: (directory) => real.freeBytes(directory),
    usedBytes: (directory) => real.usedBytes(directory),
  };
}

async function openInMemory(disk: Disk, path: string, sizeBytes: number): Promise<FixedFile> {
  const bytes = (await disk.readFile(path)) ?? new Uint8Array(sizeBytes);
  return {
    read: async () => bytes,
    writeAt: async (offset, data) => bytes.set(data, offset),
    close: async () => {},
  };
}

/** Opens a temporary copy of a store, because LevelDB changes files even when it only reads. */
async function openCopy(disk: Disk, directory: string): Promise<KeyValueStore> {
  const content = await readContent(disk, directory);
  const failures: string[] = [];
  // Several places are tried, because in a container with a read-only root only shared memory or the data
  // volume may be writable.
  for (const place of new Set([tmpdir(), '/var/tmp', '/dev/shm', dirname(directory)])) {
    try {
      return await openIn(place, disk, content);
    } catch (error) {
      // An EvenkeelError concerns the store itself, so another place would not help, unless this place has
      // run out of space.
      const errno = error instanceof EvenkeelError ? error.data['errno'] : codeOf(error);
      if (error instanceof EvenkeelError && errno !== 'ENOSPC' && errno !== 'EDQUOT') throw error;
      failures.push(`${place}: ${String(errno)}`);
    }
  }
  const message = `no temporary directory can be written (${failures.join(', ')}): set TMPDIR to one that can`;
  throw new EvenkeelError('invalid_argument', message);
}

/** The files of a store, by name. */
interface Content {
  readonly directory: string;
  readonly linked: readonly string[];
  readonly copied: ReadonlyMap<string, Uint8Array>;
}

async function readContent(disk: Disk, directory: string): Promise<Content> {
  const tables = await readTables(directory);
  const linked: string[] = [];
  const copied = new Map<string, Uint8Array>();
  for (const name of await disk.list(directory)) {
    const path = join(directory, name);
    // Tables are linked, because they are large and LevelDB never changes one. LOCK is linked, so that the
    // copy takes the original's lock.
    if (tables.has(name) || (name === 'LOCK' && (await isWritable(path)))) linked.push(name);
    const bytes = COPIED.test(name) ? await disk.readFile(path) : null;
    if (bytes !== null) copied.set(name, bytes);
  }
  return { directory, linked, copied };
}

async function openIn(
  place: string,
  disk: Disk,
  { directory, linked, copied }: Content,
): Promise<KeyValueStore> {
  const copy = await realpath(await mkdtemp(join(place, 'evenkeel-read-only-')));
  const remove = (): Promise<void> => rm(copy, { recursive: true, force: true });
  try {
    for (const name of linked) await symlink(resolve(directory, name), join(copy, name));
    for (const [name, bytes] of copied) await writeFile(join(copy, name), bytes);
    const store = await disk.openStore(copy, { createIfMissing: false });
    return {
      get: (key) => store.get(key),
      range: (options) => store.range(options),
      write: (operations) => store.write(operations),
      async close() {
        await store.close();
        await remove();
      },
    };
  } catch (error) {
    await remove();
    if (!(error instanceof EvenkeelError)) throw error;
    throw new EvenkeelError(error.code, error.message.replaceAll(copy, directory), error.data);
  }
}

async function isWritable(path: string): Promise<boolean> {
  try {
    await access(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
