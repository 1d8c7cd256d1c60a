import { join } from 'node:path';
import { decodeConfiguration, type RaftStorage, type Snapshot } from '../../raft/index.ts';
import { Machine } from '../apply/index.ts';
import { EvenkeelError } from '../errors.ts';
import { loadIdentity, openDataDirectory, type DataDirectory } from '../log/index.ts';
import { readGroup } from '../node/index.ts';
import type { Disk } from '../platform/disk/disk.ts';
import type { Random } from '../platform/random.ts';
import { upgradeNodeDirectory } from '../upgrade/index.ts';
import { VERSION } from '../version.ts';
import { backupParts } from './file.ts';

/** A node's data directory, with the disk, randomness and time that working on it needs. */
export interface Place {
  readonly disk: Disk;
  readonly random: Random;
  readonly directory: string;
  /** Now, ms since 1970. */
  readonly wallMs: number;
  /** The size of the chunks in which members exchange snapshots, if it is not Raft's default. */
  readonly snapshotChunkBytes?: number | undefined;
}

/**
 * Returns a backup file of a stopped node. It includes the end of the log that the node did not know to be
 * committed, since the others may have acknowledged it.
 *
 * @param place Its disk should drop all writes, unless the directory may be migrated.
 * @throws EvenkeelError `not_found`, `directory_in_use`, and whatever keeps a node from starting on the
 * directory
 */
export async function backupOfDirectory(place: Place): Promise<Buffer> {
  const opened = await openNode(place);
  try {
    return await buildBackup(opened, place);
  } finally {
    await opened.storage.close();
  }
}

/** Opens and locks the directory of a node, whichever node that is. */
export async function openNode(place: Place): Promise<DataDirectory> {
  const found = await loadIdentity(place.disk, place.directory);
  if (found === null)
    throw new EvenkeelError(
      'not_found',
      `${place.directory} is not the data directory of a node: it has no identity.json`,
    );
  return openDataDirectory({ ...place, ...found.identity, upgrade: upgradeNodeDirectory });
}

/** Loads the storage, applies its whole log, and returns a backup file of the resulting state. */
export async function buildBackup({ storage, identity }: DataDirectory, place: Place): Promise<Buffer> {
  const { machine, hardState, snapshot, entries } = await replayStorage(storage);
  const group = await readGroup(place.disk, join(place.directory, 'group.json'));
  if (snapshot === null && entries.length === 0)
    throw new EvenkeelError(
      'not_found',
      `${place.directory} has no log: its node never took part in a cluster`,
    );
  const changed = entries.findLast(({ kind }) => kind === 'config');
  const configuration = changed ? decodeConfiguration(changed.data) : snapshot?.meta.configuration;
  const members = configuration
    ? Object.entries(configuration.members).map(([id, { address }]) => ({ id, address }))
    : (group?.members ?? []);
  const header = {
    clusterId: identity.clusterId,
    member: identity.memberId,
    release: VERSION,
    createdAtMs: place.wallMs,
    term: hardState.term,
    members: Object.fromEntries(members.map(({ id, address }) => [id, address])),
  };
  return Buffer.concat([...backupParts(header, machine.capture())]);
}

/** Returns what a storage holds, and a machine that has applied all of it, committed or not. */
export async function replayStorage(
  storage: RaftStorage,
): Promise<Awaited<ReturnType<RaftStorage['load']>> & { readonly machine: Machine }> {
  const stored = await storage.load();
  const { snapshot, entries } = stored;
  const machine = new Machine({ push: () => {}, reset: () => {} });
  if (snapshot !== null) machine.restore(await readSnapshotData(storage, snapshot), snapshot.meta.index);
  for (let at = 0; at < entries.length;) at += machine.apply(entries.slice(at, at + 1)).length;
  return { ...stored, machine };
}

async function readSnapshotData(storage: RaftStorage, snapshot: Snapshot): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for (let offset = 0; offset < snapshot.bytes;) {
    const chunk = await storage.readChunk(snapshot, offset);
    if (chunk === null)
      throw new EvenkeelError('corrupt', `the snapshot at ${snapshot.meta.index} is incomplete`);
    chunks.push(chunk);
    offset += chunk.length;
  }
  return Buffer.concat(chunks);
}
