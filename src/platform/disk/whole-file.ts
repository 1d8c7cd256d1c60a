import { randomUUID } from 'node:crypto';
import { open, realpath, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { EvenkeelError } from '../../errors.ts';
import { codeOf } from './errors.ts';

type Parts = Iterable<string | Uint8Array> | AsyncIterable<string | Uint8Array>;

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'its directory does not exist',
  EISDIR: 'it is a directory',
  EACCES: 'permission denied',
  ENOSPC: 'the disk is full',
};

/**
 * Writes a file under a temporary name, syncs it and renames it. If the parts throw, or the write fails, an earlier file
 * stays as it was. A link is followed, and a pipe or device is written directly.
 *
 * @throws EvenkeelError `invalid_argument` if the file cannot be written
 */
export async function writeWholeFile(path: string, parts: Parts, mode = 0o666): Promise<void> {
  const target = await realpath(path).catch(() => path);
  const temporary = `${target}.${randomUUID().slice(0, 8)}.tmp`;
  try {
    if ((await stat(path).catch(() => null))?.isFile() === false) return await writeFile(path, parts);
    await writeFile(temporary, parts, { mode, flag: 'wx', flush: true });
    await rename(temporary, target);
    const directory = await open(dirname(target), 'r');
    // Not every file system can sync a directory.
    await directory.sync().catch(() => {});
    await directory.close();
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => {});
    const code = codeOf(error);
    if (error instanceof EvenkeelError || code === undefined) throw error;
    throw new EvenkeelError('invalid_argument', `cannot write ${path}: ${REASONS[code] ?? code}`);
  }
}
