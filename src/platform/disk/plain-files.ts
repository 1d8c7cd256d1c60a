// Plain files and directories. Each change is synced.
import { constants } from 'node:fs';
import { access, mkdir, open, readdir, readFile, rename, rm, statfs } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { EvenkeelError } from '../../errors.ts';
import { codeOf, diskError } from './errors.ts';

/** Why a path cannot be a data directory, by error code. */
const UNUSABLE: ReadonlyMap<string, string> = new Map([
  ['EEXIST', 'it is a file'],
  ['ENOTDIR', 'a part of its path is a file'],
  ['EACCES', 'this user may not write to it'],
  ['EPERM', 'this user may not write to it'],
  ['EROFS', 'the file system is read-only'],
]);

/**
 * Syncs the parent of a directory, where that is possible. The parent may be unreadable for this user, as
 * with mode 711, or lie on a read-only file system.
 */
async function syncParent(directory: string): Promise<void> {
  try {
    await syncDirectory(dirname(resolve(directory)));
  } catch (error) {
    if (!['EACCES', 'EPERM', 'EROFS', 'EINVAL'].includes(codeOf(error) ?? '')) throw error;
  }
}

export async function makeDirectory(directory: string): Promise<void> {
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await access(directory, constants.W_OK | constants.X_OK);
    await syncParent(directory);
  } catch (error) {
    const why = UNUSABLE.get(codeOf(error) ?? '');
    if (why !== undefined) {
      const text = `${directory} cannot be a data directory: ${why}. Choose one that this user may write to`;
      throw new EvenkeelError('invalid_argument', text);
    }
    throw diskError(error, `cannot make the directory ${directory}`);
  }
}

export async function list(directory: string): Promise<string[]> {
  try {
    return (await readdir(directory)).sort();
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return [];
    throw diskError(error, `cannot list the directory ${directory}`);
  }
}

export async function readWhole(path: string): Promise<Uint8Array | null> {
  try {
    return plain(await readFile(path));
  } catch (error) {
    // No file can have a path that is too long, or that leads through another file.
    if (['ENOENT', 'ENOTDIR', 'ENAMETOOLONG'].includes(codeOf(error) ?? '')) return null;
    throw diskError(error, `cannot read ${path}`);
  }
}

export async function replaceFile(path: string, data: Uint8Array): Promise<void> {
  const beside = `${path}.new`;
  try {
    const file = await open(beside, 'w', 0o600);
    // On a full disk the close may fail too, and `using` would then hide both codes in a `SuppressedError`.
    try {
      await file.writeFile(data);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(beside, path);
    await syncDirectory(dirname(path));
  } catch (error) {
    throw diskError(error, `cannot write ${path}`);
  }
}

export async function freeBytes(directory: string): Promise<number | null> {
  try {
    const { blocks, bavail, bsize } = await statfs(directory);
    // ramfs, a tmpfs without a limit and some FUSE file systems report no blocks at all.
    return blocks === 0 ? null : bavail * bsize;
  } catch {
    return null;
  }
}

async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

export async function move(from: string, to: string): Promise<void> {
  try {
    await rename(from, to);
    await Promise.all([from, to].map((path) => syncDirectory(dirname(path))));
  } catch (error) {
    throw diskError(error, `cannot move ${from}`);
  }
}

export async function remove(path: string): Promise<void> {
  try {
    await rm(path, { recursive: true, force: true });
  } catch (error) {
    throw diskError(error, `cannot delete ${path}`);
  }
}

/**
 * Returns the bytes as a plain Uint8Array, without copying. LevelDB and `fs` return Buffers, whose `slice`
 * behaves differently.
 */
export function plain(data: Uint8Array): Uint8Array {
  return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
}
