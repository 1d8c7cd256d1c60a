import { open, readdir, realpath, rm, stat } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import type { ClassicLevel } from 'classic-level';
import { Level } from 'level';
import { createSystemClock } from '../clock.ts';
import type { Disk, FixedFile, KeyRange, KeyValueStore } from './disk.ts';
import { EvenkeelError } from '../../errors.ts';
import { causeCode, codeOf, diskError, isSystemRefusal, reasonOf } from './errors.ts';
import { trackFiles } from './file-tracker.ts';
import { findDamagedTable, hasGap, readManifest } from './leveldb-tables.ts';
import { freeBytes, list, makeDirectory, plain, readWhole, replaceFile } from './plain-files.ts';
import { Reclaimer } from './reclaimer.ts';

/** In Node, `Level` is `ClassicLevel`. Its type leaves out the methods that browsers lack, such as `compactRange`. */
type Store = ClassicLevel<Uint8Array, Uint8Array>;

/**
 * The size of LevelDB's memtable. Above the default of 4 MiB, because most log entries are deleted before
 * they are read.
 */
const WRITE_BUFFER_BYTES = 16 * 1024 * 1024;
/**
 * How many bytes one call to LevelDB's thread may read ahead. With the default of 16 KiB, a range takes many
 * calls.
 */
const READ_AHEAD_BYTES = 1024 * 1024;

/**
 * The stores this process has open. LevelDB's own lock is a POSIX record lock: a second open in the same
 * process fails, but closing its file descriptor releases the lock. So a second open must never reach
 * LevelDB.
 */
const openHere = new Set<string>();

/**
 * The real disk: LevelDB (through `level`) and plain files. Its methods reject with `directory_in_use`,
 * `disk_failed` or `corrupt`.
 */
export function createLevelDisk(): Disk {
  return {
    openStore,
    checkStore,
    trackFiles,
    makeDirectory,
    list,
    readFile: readWhole,
    replaceFile,
    openFixedFile,
    freeBytes,
    usedBytes,
    lock,
  };
}

async function openStore(
  directory: string,
  options: Parameters<Disk['openStore']>[1],
): Promise<KeyValueStore> {
  const path = await claim(directory);
  try {
    if (options.createIfMissing) await undoCutCreation(path);
    const { onGap } = options;
    const { tables, firstLog } = await readManifest(path);
    if (onGap === undefined || !(await haveTheirSizes(path, [...tables]))) await checkStore(path);
    const logs = await readLogs(path, firstLog);
    // LevelDB replays the logs in a thread of its own, so looking for a gap meanwhile costs no time.
    const [db] = await Promise.all([
      openLevel(path, options.createIfMissing),
      onGap && hasGap(logs).then((found) => (found ? onGap() : undefined)),
    ]);
    return new LevelStore(db, path);
  } catch (error) {
    openHere.delete(path);
    throw storeError(error, directory);
  }
}

/**
 * Repairs a store whose creation a power cut interrupted. LevelDB does not sync its first manifest, so
 * `CURRENT` can name an empty file. LevelDB replaces that manifest before it takes a write. A store that
 * still names it and has no record can therefore be created again.
 */
async function undoCutCreation(directory: string): Promise<void> {
  const path = join(directory, 'CURRENT');
  const current = await readWhole(path);
  if (current === null || !'MANIFEST-000001\n'.startsWith(Buffer.from(current).toString())) return;
  for (const name of await list(directory))
    if (/^\d+\.(log|ldb|sst)$/.test(name) && (await stat(join(directory, name))).size > 0) return;
  await rm(path);
}

async function checkStore(directory: string, rest?: () => Promise<void>): Promise<void> {
  const damage = await findDamagedTable(directory, rest);
  if (damage !== null) throw new EvenkeelError('corrupt', `the store ${directory} is damaged: ${damage}`);
}

async function haveTheirSizes(
  directory: string,
  tables: readonly [name: string, bytes: number][],
): Promise<boolean> {
  const sizes = await Promise.all(tables.map(([name]) => measureSize(join(directory, name))));
  return tables.every(([, bytes], i) => bytes === sizes[i]);
}

/**
 * Returns LevelDB's write-ahead logs, the oldest first, and throws if one cannot be read. LevelDB itself would skip
 * such a log and then delete it. If the first log is gone, it counts as empty.
 */
async function readLogs(directory: string, firstLog: number): Promise<Uint8Array[]> {
  const names = (await list(directory)).filter((name) => /^\d+\.log$/.test(name));
  names.sort((a, b) => parseInt(a, 10) - parseInt(b, 10));
  const logs = await Promise.all(names.map((name) => readWhole(join(directory, name))));
  if (firstLog > 0 && !names.some((name) => parseInt(name, 10) === firstLog)) logs.unshift(null);
  return logs.map((log) => log ?? new Uint8Array());
}

class LevelStore implements KeyValueStore {
  readonly #db: Store;
  readonly #path: string;
  readonly #reclaimer: Reclaimer;

  constructor(db: Store, path: string) {
    this.#db = db;
    this.#path = path;
    this.#reclaimer = new Reclaimer(
      {
        sizeOf: ({ gte, lt }) => db.approximateSize(gte, lt),
        compact: ({ gte, lt }) => db.compactRange(gte, lt),
      },
      createSystemClock(),
    );
  }

  async get(key: Uint8Array): Promise<Uint8Array | null> {
    try {
      const value = await this.#db.get(key);
      return value === undefined ? null : plain(value);
    } catch (error) {
      throw storeError(error, this.#path);
    }
  }

  async range({
    maxBytes,
    ...range
  }: Parameters<KeyValueStore['range']>[0]): Promise<[Uint8Array, Uint8Array][]> {
    try {
      await using iterator = this.#db.iterator({
        ...range,
        highWaterMarkBytes: Math.ceil(maxBytes ?? READ_AHEAD_BYTES),
      });
      // One call of `nextv` ends with the row that passes the limit on bytes.
      const rows = await (maxBytes === undefined ? iterator.all() : iterator.nextv(range.limit));
      return rows.map(([key, value]) => [plain(key), plain(value)]);
    } catch (error) {
      throw storeError(error, this.#path);
    }
  }

  async write(operations: Parameters<KeyValueStore['write']>[0]): Promise<void> {
    try {
      const batch = this.#db.batch();
      for (const operation of operations) {
        if (operation.type === 'put') batch.put(operation.key, operation.value);
        else batch.del(operation.key);
      }
      await batch.write({ sync: true });
    } catch (error) {
      throw storeError(error, this.#path);
    }
  }

  reclaim(range: KeyRange): void {
    this.#reclaimer.add(range);
  }

  reclaimNow(leastBytes: number): Promise<void> | null {
    return this.#reclaimer.hurry(leastBytes);
  }

  flush(): Promise<void> {
    // Each compaction begins with the recent writes, and this range has no key.
    return this.#db.compactRange(Uint8Array.of(0), Uint8Array.of(0)).catch(() => {});
  }

  async close(): Promise<void> {
    try {
      await this.#reclaimer.stop();
      await this.#db.close();
      openHere.delete(this.#path);
    } catch (error) {
      throw storeError(error, this.#path);
    }
  }
}

async function openFixedFile(path: string, sizeBytes: number): Promise<FixedFile> {
  try {
    return new PlainFixedFile(await open(path, 'r+'), path);
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw diskError(error, `cannot open ${path}`);
  }
  await replaceFile(path, new Uint8Array(sizeBytes));
  try {
    return new PlainFixedFile(await open(path, 'r+'), path);
  } catch (error) {
    throw diskError(error, `cannot open ${path}`);
  }
}

class PlainFixedFile implements FixedFile {
  readonly #file: FileHandle;
  readonly #path: string;

  constructor(file: FileHandle, path: string) {
    this.#file = file;
    this.#path = path;
  }

  async read(): Promise<Uint8Array> {
    const data = await readWhole(this.#path);
    if (data === null) throw new EvenkeelError('disk_failed', `${this.#path} was removed while it was open`);
    return data;
  }

  async writeAt(offset: number, data: Uint8Array, options: { sync: boolean }): Promise<void> {
    try {
      await this.#file.write(data, 0, data.byteLength, offset);
      if (options.sync) await this.#file.datasync();
    } catch (error) {
      throw diskError(error, `cannot write ${this.#path}`);
    }
  }

  async close(): Promise<void> {
    try {
      await this.#file.close();
    } catch (error) {
      throw diskError(error, `cannot close ${this.#path}`);
    }
  }
}

async function usedBytes(directory: string): Promise<number> {
  try {
    return await sizeOfContent(directory);
  } catch (error) {
    throw diskError(error, `cannot list the directory ${directory}`);
  }
}

async function sizeOfContent(directory: string): Promise<number> {
  const sizes = await Promise.all(
    (await readdir(directory)).map((name) => measureSize(join(directory, name))),
  );
  return sizes.reduce((sum, bytes) => sum + bytes, 0);
}

/**
 * Returns the size of a file or directory, or 0 if it is gone or unreadable. LevelDB may delete a file at any
 * time, and only root may read the `lost+found` of a volume.
 */
async function measureSize(path: string): Promise<number> {
  try {
    const found = await stat(path);
    if (found.isDirectory()) return await sizeOfContent(path);
    return found.isFile() ? found.size : 0;
  } catch (error) {
    if (['ENOENT', 'EACCES', 'ELOOP'].includes(codeOf(error) ?? '')) return 0;
    throw error;
  }
}

/**
 * Locks a directory with an empty LevelDB store, whose kernel lock ends with its process. Node has no file
 * locks, and a file with a process id misleads containers that share a volume.
 */
async function lock(path: string): Promise<() => Promise<void>> {
  const claimed = await claim(path);
  try {
    const db = await openLockStore(claimed);
    return async () => {
      await db.close();
      openHere.delete(claimed);
    };
  } catch (error) {
    openHere.delete(claimed);
    throw storeError(error, path);
  }
}

/**
 * Opens the empty store that serves as a lock. A damaged one is created again, but its LOCK file is kept,
 * because that file carries the lock.
 */
async function openLockStore(path: string): Promise<Store> {
  try {
    return await openLevel(path, true);
  } catch (error) {
    if (isLocked(error) || isSystemRefusal(error)) throw error;
    const names = (await readdir(path)).filter((name) => name !== 'LOCK');
    await Promise.all(names.map((name) => rm(join(path, name), { recursive: true })));
    return openLevel(path, true);
  }
}

async function openLevel(path: string, createIfMissing: boolean): Promise<Store> {
  const db = new Level<Uint8Array, Uint8Array>(path, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    createIfMissing,
    compression: false,
    writeBufferSize: WRITE_BUFFER_BYTES,
  }) as Store;
  await db.open();
  return db;
}

async function claim(directory: string): Promise<string> {
  let parent = dirname(resolve(directory));
  try {
    parent = await realpath(parent);
  } catch (error) {
    throw diskError(error, `cannot open ${directory}`);
  }
  const path = join(parent, basename(directory));
  if (openHere.has(path)) throw inUse(directory);
  openHere.add(path);
  return path;
}

function inUse(directory: string): EvenkeelError {
  return new EvenkeelError(
    'directory_in_use',
    `${directory} is in use by another process. Stop that first: a data directory serves one process at a time`,
  );
}

function storeError(error: unknown, directory: string): EvenkeelError {
  if (error instanceof EvenkeelError) return error;
  if (isLocked(error)) return inUse(directory);
  if (isSystemRefusal(error)) return diskError(error, `the store ${directory} failed`);
  const text = reasonOf(error);
  if (causeCode(error) === 'LEVEL_CORRUPTION' || text.startsWith('Corruption')) {
    return new EvenkeelError('corrupt', `the store ${directory} is damaged: ${text}`);
  }
  if (text.includes('does not exist') || text.includes('No such file')) {
    return new EvenkeelError('corrupt', `the store ${directory} is gone or misses a file: ${text}`);
  }
  return diskError(error, `the store ${directory} failed`);
}

function isLocked(error: unknown): boolean {
  return causeCode(error) === 'LEVEL_LOCKED' && !isSystemRefusal(error);
}
