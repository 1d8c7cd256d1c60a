import { crc32 } from 'node:zlib';
import type { RaftStorage, Snapshot } from '../../raft/index.ts';
import { damageError } from './damage.ts';
import {
  loadIdentity,
  openDataDirectory,
  type DataDirectoryOptions,
  type Identity,
} from './data-directory.ts';

/** The contents of a member's data directory that has passed its checks. */
export interface MemberContent {
  /** How often the member has been started on this directory. */
  readonly starts: number;
  readonly term: number;
  readonly votedFor: string | null;
  /** The newest snapshot; null if there is none. */
  readonly snapshot: { readonly index: number; readonly bytes: number } | null;
  /** How many entries follow the snapshot. */
  readonly entries: number;
  readonly lastIndex: number;
  /**
   * Set if an earlier release wrote the directory. The snapshot and entries are then those that the next
   * start's migration would leave.
   */
  readonly migrates?: true;
}

/** A member's data directory whose identity was read, and a function that checks all the rest. */
export interface MemberInspection {
  readonly identity: Identity;
  /** @throws EvenkeelError like a start of the member on this directory */
  check(): Promise<MemberContent>;
}

/**
 * Prepares to read everything in a member's data directory, as the member does when it starts.
 * @param options with a disk that drops the changes of a start
 * @returns null if the directory is not a member's
 * @throws EvenkeelError `corrupt` or `newer_format` if its identity cannot be read
 */
export async function inspectDataDirectory(
  options: Pick<DataDirectoryOptions, 'disk' | 'directory' | 'random' | 'upgrade'>,
): Promise<MemberInspection | null> {
  const { disk, directory } = options;
  const file = await loadIdentity(disk, directory);
  if (file === null) return null;
  const { identity } = file;
  return {
    identity,
    async check() {
      const { storage, bootCount, wasMigrated } = await openDataDirectory({ ...options, ...identity });
      try {
        const { hardState, snapshot, entries } = await storage.load();
        const index = snapshot?.meta.index ?? 0;
        if (snapshot !== null) await checkData(storage, snapshot, directory);
        return {
          // Opening the directory for this inspection counted as a start, which is taken off again.
          starts: bootCount - 1,
          term: hardState.term,
          votedFor: hardState.votedFor,
          snapshot: snapshot && { index, bytes: snapshot.bytes },
          entries: entries.length,
          lastIndex: index + entries.length,
          ...(wasMigrated && { migrates: true }),
        };
      } finally {
        await storage.close();
      }
    },
  };
}

/**
 * Reads all data of a snapshot, and checks its overall size and checksum. The storage checks each chunk by
 * itself.
 */
async function checkData(storage: RaftStorage, snapshot: Snapshot, directory: string): Promise<void> {
  let offset = 0;
  let crc = 0;
  while (offset < snapshot.bytes) {
    const chunk = await storage.readChunk(snapshot, offset);
    if (chunk === null) break;
    offset += chunk.byteLength;
    crc = crc32(chunk, crc);
  }
  if (offset === snapshot.bytes && crc === snapshot.crc) return;
  throw damageError(directory, `the checksum of the snapshot at ${snapshot.meta.index} is wrong`);
}
