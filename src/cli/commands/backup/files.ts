import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import type { Backup, Place } from '../../../backup/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { codeOf } from '../../../platform/disk/errors.ts';
import { sourceOf } from '../../../platform/encoding/text-file.ts';
import { createSystemRandom } from '../../../platform/random.ts';
import type { CliEnvironment } from '../../framework/environment.ts';

/** Reads and checks a backup; `-` is standard input. */
export async function readBackup(path: string): Promise<Backup> {
  const { decodeBackup } = await import('../../../backup/index.ts');
  const file = await (path === '-' ? buffer(process.stdin) : readFile(path)).catch((error: unknown) => {
    const code = codeOf(error);
    if (code === 'ENOENT') throw new EvenkeelError('not_found', `no such file: ${path}`);
    throw new EvenkeelError(
      'invalid_argument',
      `cannot read ${path}: ${code === 'EISDIR' ? 'it is a directory' : code}`,
    );
  });
  return decodeBackup(file, sourceOf(path));
}

/** Returns a data directory on this machine. With `read`, nothing in it changes. */
export async function placeOf(
  directory: string,
  access: 'read' | 'write',
  { clock }: CliEnvironment,
): Promise<Place> {
  if (directory === '') throw new EvenkeelError('invalid_argument', '--data-dir is empty: give a directory');
  const disk =
    access === 'read'
      ? (await import('../../../platform/disk/read-only-disk.ts')).createReadOnlyDisk()
      : (await import('../../../platform/disk/leveldb-disk.ts')).createLevelDisk();
  return { disk, directory, random: createSystemRandom(), wallMs: Math.floor(clock.wallNow()) };
}
