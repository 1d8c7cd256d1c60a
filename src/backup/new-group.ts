import { join } from 'node:path';
import { DEFAULT_LIMITS, newGroup } from '../../raft/index.ts';
import { restoredState } from '../apply/index.ts';
import { EvenkeelError } from '../errors.ts';
import { openDataDirectory, type DataDirectory } from '../log/index.ts';
import { readGroup } from '../node/index.ts';
import { encodeSnapshot, type ClusterState } from '../state/index.ts';
import { decodeBackup, type Backup } from './file.ts';
import { buildBackup, openNode, type Place } from './stopped-node.ts';

/** File systems put this into the root of a new volume. */
const LOST_AND_FOUND = 'lost+found';

/** The only member of a new group. The others join it on empty directories. */
export interface Founder {
  readonly nodeId: string;
  /** Its peer address. */
  readonly address: string;
}

/**
 * Makes an empty directory that of a new group's only member, with the state of a backup.
 *
 * @returns the revision at which the new group begins
 * @throws EvenkeelError `already_exists` if the directory is not empty
 */
export async function restoreDirectory(backup: Backup, founder: Founder, place: Place): Promise<number> {
  const { disk, directory, wallMs } = place;
  const { clusterId, createdAtMs } = backup.header;
  if ((await disk.list(directory)).some((name) => name !== LOST_AND_FOUND))
    throw new EvenkeelError('already_exists', `${directory} is not empty: restore into an empty directory`);
  const state = restoredState(backup.state, wallMs, `a backup of ${new Date(createdAtMs).toISOString()}`);
  const opened = await openDataDirectory({ ...place, clusterId, memberId: founder.nodeId });
  try {
    await opened.storage.load();
    const group = { state, term: backup.header.term + 1, address: founder.address };
    // An interruption between these two writes is harmless, since a node with a log but no `group.json`
    // refuses to start.
    await writeLog(opened, group, place);
    await writeGroupFile(opened, group, place);
  } finally {
    await opened.storage.close();
  }
  return state.revision;
}

/**
 * Makes a stopped node the only member of a new group, with all that its log has. It first saves a backup of that in the
 * directory.
 *
 * @param address its peer address
 * @returns the revision at which the new group begins, and the path of the backup
 */
export async function recoverDirectory(
  address: string,
  place: Place,
): Promise<{ readonly revision: number; readonly saved: string }> {
  const opened = await openNode(place);
  try {
    const file = await buildBackup(opened, place);
    const { header, state: old } = decodeBackup(file, place.directory);
    const state = restoredState(old, place.wallMs, `the data directory of ${header.member}`);
    const saved = join(place.directory, `before-recovery-${old.revision}.backup`);
    await place.disk.replaceFile(saved, file);
    const group = { state, term: header.term + 1, address };
    await markRecovering(place);
    await writeLog(opened, group, place);
    await writeGroupFile(opened, group, place);
    return { revision: state.revision, saved };
  } finally {
    await opened.storage.close();
  }
}

interface NewGroup {
  readonly state: ClusterState;
  readonly term: number;
  /** The peer address of the group's only member. */
  readonly address: string;
}

/**
 * Marks `group.json` so that the node cannot start until it is written again. Otherwise the node would take
 * the old members for members of the new log.
 */
async function markRecovering({ disk, directory }: Place): Promise<void> {
  const path = join(directory, 'group.json');
  const group = await readGroup(disk, path);
  if (group !== null)
    await disk.replaceFile(path, Buffer.from(JSON.stringify({ ...group, isRecovering: true })));
}

/** Replaces the log by a snapshot, in one write. */
async function writeLog(
  { storage, identity }: DataDirectory,
  { state, term, address }: NewGroup,
  { snapshotChunkBytes = DEFAULT_LIMITS.snapshotChunkBytes }: Place,
): Promise<void> {
  const { memberId: id, directoryId } = identity;
  const index = state.appliedIndex;
  const configuration = newGroup({ [id]: { address, directory: directoryId } });
  const writer = await storage.createSnapshot({ index, term, configuration });
  const data = encodeSnapshot(state);
  for (let at = 0; at < data.length; at += snapshotChunkBytes)
    await writer.append(data.subarray(at, at + snapshotChunkBytes));
  const snapshot = await writer.finish();
  await storage.write({
    hardState: { term, votedFor: null, commit: index },
    entries: [],
    snapshot,
    pinned: [],
  });
}

/** Writes `group.json` with a new group id, so that members of the old group are refused. */
async function writeGroupFile(
  { identity: { memberId: id, directoryId } }: DataDirectory,
  { state, address }: NewGroup,
  { disk, directory }: Place,
): Promise<void> {
  const group = {
    version: 1,
    id: `${directoryId}-${state.appliedIndex}`,
    joinedAt: 0,
    members: [{ id, address, directoryId }],
  };
  await disk.replaceFile(join(directory, 'group.json'), Buffer.from(`${JSON.stringify(group, null, 2)}\n`));
}
