// Decides when a new backup may replace older ones, either in a folder of timestamped files or in a single
// file.
import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { continues, decodeBackup, readDescent, isRestoredFrom, type Descent } from '../../../backup/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { codeOf } from '../../../platform/disk/errors.ts';
import { writeWholeFile } from '../../../platform/disk/whole-file.ts';

const BACKUP = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.backup$/;
/** Matches the temporary files that a killed run leaves behind. */
const LEFTOVER = /^\d{8}T\d{6}Z\.backup\.[\da-f]{8}\.tmp$/;

interface Rotation {
  readonly folder: string;
  readonly keep: number;
  readonly mode: number;
  /** The time of this machine, ms since 1970. */
  readonly nowMs?: number;
  /** Is called with the path of each old file that is kept, because no later backup continues its history. */
  readonly onSpared?: (path: string) => void;
}

/**
 * Verifies a backup, adds it to the folder, and deletes the oldest ones beyond `keep`. Files with other names are left alone.
 *
 * @returns the path of the new file
 * @throws EvenkeelError `refused` if the folder has the backups of another history, or `invalid_argument` if it cannot
 * be written
 */
export async function storeInRotation(
  file: Buffer,
  { folder, keep, mode, nowMs, onSpared }: Rotation,
): Promise<string> {
  const { header, state } = decodeBackup(file, 'the new backup');
  const descent = readDescent(state);
  const names = await namesIn(folder);
  const backups = names.filter((each) => BACKUP.test(each));
  const name = nameAfter(backups, [header.createdAtMs, nowMs ?? header.createdAtMs]);
  const newest = await firstWhole(folder, backups);
  if (
    newest !== null &&
    !continues(descent, newest.descent) &&
    !isRestoredFrom(descent, newest.descent, header.createdAtMs)
  )
    throw ofAnotherHistory(newest.path, descent, newest.descent);
  const earlier = backups.filter((each) => each !== name);
  const obsolete: string[] = [];
  let next = (await firstWhole(folder, earlier.slice(0, keep - 1).reverse()))?.descent ?? descent;
  for (const each of earlier.slice(keep - 1)) {
    const old = await descentIn(join(folder, each));
    if (old === null || continues(next, old)) obsolete.push(each);
    else onSpared?.(join(folder, each));
    next = old ?? next;
  }
  // Leftovers and all but one obsolete backup are deleted first, because they may be what fills the disk.
  await remove(folder, [...names.filter((each) => LEFTOVER.test(each)), ...obsolete.slice(1)]);
  await writeWholeFile(join(folder, name), [file], mode);
  await remove(folder, obsolete.slice(0, 1));
  return join(folder, name);
}

/**
 * Returns the name of a new backup. People and scripts restore the file that sorts last, so the new one must
 * sort last whatever the clocks say. It gets the earliest given time that achieves this, or else the second
 * after the newest file.
 */
function nameAfter(newestFirst: readonly string[], timesMs: readonly number[]): string {
  const newestMs = newestFirst.map(timeOf).find((ms) => !Number.isNaN(ms)) ?? -Infinity;
  const fitting = timesMs.filter((ms) => ms >= newestMs);
  const atMs = fitting.length > 0 ? Math.min(...fitting) : newestMs + 1_000;
  return `${new Date(atMs).toISOString().replaceAll(/[:-]|\.\d+/g, '')}.backup`;
}

function timeOf(name: string): number {
  return Date.parse(name.replace(BACKUP, '$1-$2-$3T$4:$5:$6Z'));
}

/**
 * Passes the parts of a backup on. After the last, it throws `refused` unless the backup continues the one
 * that it is to replace.
 */
export async function* replacing(
  path: string,
  parts: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  const before = await descentIn(path);
  if (before === null) return yield* parts;
  const seen: Uint8Array[] = [];
  for await (const part of parts) {
    seen.push(part);
    yield part;
  }
  const descent = readDescent(decodeBackup(Buffer.concat(seen), 'the new backup').state);
  if (!continues(descent, before)) throw ofAnotherHistory(path, descent, before);
}

/** Creates the folder if it is missing, and returns its names with the newest backup first. */
async function namesIn(folder: string): Promise<string[]> {
  try {
    await mkdir(folder, { recursive: true });
    return (await readdir(folder)).sort().reverse();
  } catch (error) {
    const reason = codeOf(error) === 'EEXIST' ? 'it is a file, and --keep needs a folder' : codeOf(error);
    throw new EvenkeelError('invalid_argument', `cannot keep backups in ${folder}: ${reason}`);
  }
}

async function remove(folder: string, names: readonly string[]): Promise<void> {
  for (const path of names.map((name) => join(folder, name))) {
    await rm(path, { force: true }).catch((error: unknown) => {
      throw new EvenkeelError('invalid_argument', `cannot delete ${path}: ${codeOf(error)}`);
    });
  }
}

async function firstWhole(
  folder: string,
  names: readonly string[],
): Promise<{ path: string; descent: Descent } | null> {
  for (const path of names.map((name) => join(folder, name))) {
    const descent = await descentIn(path);
    if (descent !== null) return { path, descent };
  }
  return null;
}

/**
 * Returns the descent of the backup in a file. A missing or damaged file gives `null`, so that it does not
 * block all further backups.
 *
 * @throws EvenkeelError if the file may be a good backup, but cannot be read
 */
async function descentIn(path: string): Promise<Descent | null> {
  const isFile = await stat(path).then(
    (found) => found.isFile(),
    () => false,
  );
  if (!isFile) return null;
  const file = await readFile(path).catch((error: unknown) => {
    throw new EvenkeelError(
      'invalid_argument',
      `cannot read ${path}, which the new backup must continue: ${codeOf(error)}`,
    );
  });
  try {
    return readDescent(decodeBackup(file, path).state);
  } catch (error) {
    if (error instanceof EvenkeelError && error.code === 'newer_format') throw error;
    return null;
  }
}

function ofAnotherHistory(path: string, now: Descent, before: Descent): EvenkeelError {
  const isOfSameCluster = now.origin.lineage === before.origin.lineage || isRestoredFrom(now, before);
  const [what, advice] =
    isOfSameCluster && before.origin.lineage !== undefined
      ? [
          'has decisions that these nodes lack',
          'If they have gone back in time by accident, restore that file. Otherwise',
        ]
      : [
          'is a backup of another cluster',
          'If the nodes have lost their disks, restore that file. If you meant to start a new cluster,',
        ];
  return new EvenkeelError(
    'refused',
    `${path} ${what}, so nothing was stored or deleted. ${advice} move the old backups away`,
  );
}
