/**
 * Notices that the files of a data directory are gone or replaced while a process uses them.
 *
 * A process writes to open files, and an open file needs no name. So after `rm`, `mv` or the restore of an older copy, every
 * write and sync still succeeds, but the next start finds none of those writes. The tracker compares what the names lead to with
 * what the process has open.
 *
 * Sizes alone do not show that a log was emptied: LevelDB's next write restores its size, with a hole before it. So the tracker
 * also reads the bytes again with which each log last ended.
 */
import { open as openFile, readdir, readFile, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { FileTracker, TrackedFiles } from './disk.ts';
import { codeOf, diskError } from './errors.ts';
import { TablesInUse } from './leveldb-tables.ts';

/**
 * Listing the tables of a large store is slow. The pause before the next listing is this many times as long
 * as the last listing took.
 */
const PAUSE_PER_LISTING = 200;
/** How many bytes at the end of a log are remembered. */
const TAIL_BYTES = 256;
/** A symbolic link may be missing this long, ms. The files are safe meanwhile, but the next start needs the link. */
const MISSING_LINK_MS = 60_000;

interface Observation {
  readonly path: string;
  /** The inode number. No other file can get it while the process keeps this file open. */
  readonly inode: bigint;
  readonly bytes: bigint;
  /** The last bytes of a file to which LevelDB only appends. */
  readonly tail: Buffer | null;
}

/** Records which files the store has open, so that the tracker can tell if they are deleted or replaced. */
export async function trackFiles(given: TrackedFiles): Promise<FileTracker> {
  try {
    const real = (paths: readonly string[]): Promise<string[]> => Promise.all(paths.map(inRealFolder));
    const [store, open, present] = await Promise.all([
      realpath(given.store),
      real(given.open),
      real(given.present),
    ]);
    const manifest = (await readFile(join(store, 'CURRENT'), 'latin1')).trim();
    return new LevelFileTracker(
      { store, open, present, givenStore: given.store },
      manifest,
      await Promise.all([...open, join(store, 'LOCK'), join(store, manifest)].map(observe)),
      await observeNewestLog(store),
    );
  } catch (error) {
    throw diskError(error, `cannot read the files of ${given.store}`);
  }
}

async function inRealFolder(path: string): Promise<string> {
  return join(await realpath(dirname(path)), basename(path));
}

/** The paths without symbolic links, and the path by which the next start will look for the store. */
type RealFiles = TrackedFiles & { readonly givenStore: string };

class LevelFileTracker implements FileTracker {
  readonly #files: RealFiles;
  /**
   * The name of the store's manifest. It stays the same, because LevelDB begins a new manifest only when it
   * opens the store.
   */
  readonly #manifest: string;
  /** The files that stay open. None of them ever shrinks. */
  readonly #open: Observation[];
  /** The log of LevelDB's recent writes. LevelDB begins a new one before it deletes the last. */
  #log: Observation;
  readonly #tables: TablesInUse;
  #nextListingMs = 0;
  #linkSeenAtMs = performance.now();
  #search: Promise<string | null> | null = null;

  constructor(files: RealFiles, manifest: string, open: Observation[], log: Observation) {
    this.#files = files;
    this.#manifest = manifest;
    this.#tables = new TablesInUse(join(files.store, manifest));
    this.#open = open;
    this.#log = log;
  }

  findLoss(): Promise<string | null> {
    // Concurrent callers share one search, because two searches could record the files' sizes in the wrong
    // order.
    return (this.#search ??= this.#findLoss().finally(() => (this.#search = null)));
  }

  async #findLoss(): Promise<string | null> {
    try {
      await Promise.all(this.#files.present.map((path) => stat(path)));
      const loss =
        (await this.#findReplaced()) ?? (await this.#findLostLog()) ?? (await this.#findLostTable());
      return loss ?? (await this.#findLostLink());
    } catch (error) {
      // Any other error, such as a lack of file handles, proves no loss.
      return isMissing(error) ? `${(error as NodeJS.ErrnoException).path} is gone` : null;
    }
  }

  async #findLostLink(): Promise<string | null> {
    const { store, givenStore } = this.#files;
    try {
      // Paths would differ after a move that leaves a link behind, although the files are the same.
      const [given, open] = await Promise.all([
        stat(givenStore, { bigint: true }),
        stat(store, { bigint: true }),
      ]);
      if (given.dev !== open.dev || given.ino !== open.ino) return `${givenStore} was replaced`;
      this.#linkSeenAtMs = performance.now();
    } catch (error) {
      if (performance.now() - this.#linkSeenAtMs >= MISSING_LINK_MS) throw error;
    }
    return null;
  }

  async #findReplaced(): Promise<string | null> {
    for (const [i, before] of this.#open.entries()) {
      const now = await observe(before.path);
      if (await isReplaced(before, now)) return `${now.path} was replaced`;
      this.#open[i] = now;
    }
    const current = join(this.#files.store, 'CURRENT');
    return (await readFile(current, 'latin1')).trim() === this.#manifest ? null : `${current} was replaced`;
  }

  async #findLostLog(): Promise<string | null> {
    const before = this.#log;
    const now = await observe(before.path).catch((error: unknown) => {
      if (isMissing(error)) return observeNewestLog(this.#files.store, before.path);
      throw error;
    });
    if (now.path === before.path && (await isReplaced(before, now))) return `${now.path} was replaced`;
    this.#log = now;
    return null;
  }

  async #findLostTable(): Promise<string | null> {
    const beganMs = performance.now();
    if (beganMs < this.#nextListingMs) return null;
    const { store } = this.#files;
    const tables = [...(await this.#tables.list())];
    const names = new Set(await readdir(store));
    this.#nextListingMs = beganMs + PAUSE_PER_LISTING * (performance.now() - beganMs);
    const missing = tables.filter((name) => !names.has(name));
    if (missing.length === 0) return null;
    // A compaction may have replaced these tables after the first reading.
    const inUse = await this.#tables.list();
    const lost = missing.find((name) => inUse.has(name));
    return lost === undefined ? null : `${join(store, lost)} is gone`;
  }
}

const isMissing = (error: unknown): boolean => ['ENOENT', 'ENOTDIR'].includes(codeOf(error) ?? '');

/**
 * Whether a file was replaced between two observations. Copying over a file keeps its inode, so a file that
 * has shrunk, or has other bytes where it ended, counts as replaced too.
 */
async function isReplaced(before: Observation, now: Observation): Promise<boolean> {
  if (now.inode !== before.inode || now.bytes < before.bytes) return true;
  // LevelDB may have deleted an old log since the second observation.
  const tail = before.tail && (await readTail(before.path, before.bytes).catch(() => null));
  return tail !== null && before.tail?.equals(tail) === false;
}

async function observe(path: string): Promise<Observation> {
  const { ino, size } = await stat(path, { bigint: true });
  const isAppendedTo = /^(\d+\.log|MANIFEST-\d+)$/.test(basename(path));
  return { path, inode: ino, bytes: size, tail: isAppendedTo ? await readTail(path, size) : null };
}

/** Returns the bytes before an offset. */
async function readTail(path: string, end: bigint): Promise<Buffer> {
  await using file = await openFile(path, 'r');
  const tail = Buffer.alloc(Math.min(TAIL_BYTES, Number(end)));
  await file.read(tail, 0, tail.length, Number(end) - tail.length);
  return tail;
}

/**
 * Returns the log with the highest number.
 *
 * @param atLeast - the path of a log that the store has had. If no later log exists, the error names this one as missing.
 */
async function observeNewestLog(store: string, atLeast = join(store, '000000.log')): Promise<Observation> {
  const newest = async (): Promise<string> =>
    (await readdir(store))
      .filter((name) => /^\d+\.log$/.test(name))
      .map((name) => join(store, name))
      .reduce((a, b) => (b.length > a.length || (b.length === a.length && b > a) ? b : a), atLeast);
  // A busy store may switch to its next log between the listing and the `stat`, so the listing is repeated
  // until it stays the same.
  for (let path = await newest(); ;) {
    try {
      return await observe(path);
    } catch (error) {
      const next = await newest();
      if (next === path) throw error;
      path = next;
    }
  }
}
