// When a new backup may take the place of older ones: in a folder that names them after their times, or in one file.
import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeBackup } from '../../../backup/index.ts';
import { knowsDisks } from '../../../command/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { codeOf } from '../../../platform/disk/errors.ts';
import { writeWholeFile } from '../../../platform/disk/whole-file.ts';
import type { ClusterState } from '../../../state/index.ts';

const BACKUP = /^\d{8}T\d{6}Z\.backup$/;
/** The backup of a cluster that has formed empty is far smaller than this. */
const MAX_EMPTY_BYTES = 1_048_576;
/** What a killed run leaves behind. The chart of 0.2.0 wrote to `.new`. */
const LEFTOVER = /^\d{8}T\d{6}Z\.backup(?:\.new|(?:\.new)?\.[\da-f]{8}\.tmp)$/;

/**
 * Verifies a backup, adds it to the folder, and deletes the oldest ones beyond `keep`. Files with other names are left alone.
 *
 * @returns the path of the new file
 * @throws EvenkeelError `refused` if the folder has the backups of another cluster, or `invalid_argument` if it cannot
 * be written
 */
export async function storeInRotation(
  file: Buffer,
  { folder, keep, mode }: { readonly folder: string; readonly keep: number; readonly mode: number },
): Promise<string> {
  const backup = decodeBackup(file, 'the new backup');
  const names = await namesIn(folder);
  const name = `${new Date(backup.header.createdAtMs).toISOString().replaceAll(/[:-]|\.\d+/g, '')}.backup`;
  const earlier = names.filter((each) => BACKUP.test(each) && each !== name);
  await checkSameCluster(
    backup.state,
    names.filter((each) => BACKUP.test(each)).map((each) => join(folder, each)),
  );
  // These go first, because they may be what fills the disk.
  await remove(folder, [...names.filter((each) => LEFTOVER.test(each)), ...earlier.slice(keep)]);
  await writeWholeFile(join(folder, name), [file], mode);
  await remove(folder, earlier.slice(keep - 1));
  return join(folder, name);
}

/**
 * Passes the parts of a backup on. After the last it throws `refused` if they are of a cluster that has formed empty, and the
 * file that they are to replace is the backup of another cluster.
 */
export async function* unlessEmptyReplaces(
  path: string,
  parts: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  const seen: Uint8Array[] = [];
  let bytes = 0;
  for await (const part of parts) {
    bytes += part.length;
    if (bytes <= MAX_EMPTY_BYTES) seen.push(part);
    yield part;
  }
  if (bytes > MAX_EMPTY_BYTES) return;
  const before = await stateIn(path);
  if (before?.origin.lineage === undefined) return;
  const { state } = decodeBackup(Buffer.concat(seen), 'the new backup');
  const isEmpty = state.origin.lineage === undefined || (!knowsDisks(state) && knowsDisks(before));
  if (isEmpty && !continues(state, before)) throw ofAnotherCluster(path);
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

/** Nodes that have lost all disks form an empty cluster. Its backups must not push out those that can restore it. */
async function checkSameCluster(state: ClusterState, newestFirst: readonly string[]): Promise<void> {
  for (const path of newestFirst) {
    const before = await stateIn(path);
    if (before === null) continue;
    if (continues(state, before)) return;
    throw ofAnotherCluster(path);
  }
}

/** A missing or damaged file says nothing, and must not stop all further backups. */
async function stateIn(path: string): Promise<ClusterState | null> {
  try {
    return (await stat(path)).isFile() ? decodeBackup(await readFile(path), path).state : null;
  } catch {
    return null;
  }
}

function ofAnotherCluster(path: string): EvenkeelError {
  return new EvenkeelError(
    'refused',
    `${path} is a backup of another cluster, so nothing was stored or deleted. If the nodes have lost their ` +
      'disks, restore that file. If you meant to start a new cluster, move the old backups away',
  );
}

function continues({ origin, revision }: ClusterState, before: ClusterState): boolean {
  // A cluster gets its lineage from its first broker.
  if (before.origin.lineage === undefined) return revision >= before.revision;
  return lineagesOf(origin).some((lineage) => lineagesOf(before.origin).includes(lineage));
}

/** A cluster's own lineage, and those that it has taken over by a restore or a rebuild from an export. */
function lineagesOf({ lineage = 0, recovers = 0, restore }: ClusterState['origin']): number[] {
  return [lineage, recovers, restore?.lineage ?? 0].filter((each) => each > 0);
}
