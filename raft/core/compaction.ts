import type { CoreState } from './state.ts';
import { RaftInvariantError } from '../errors.ts';
import type { Snapshot, SnapshotMeta } from '../types.ts';

/** Describes a snapshot that the state machine can take at this index, never past the commit index (hazard 26). */
export function snapshotAt({ log }: CoreState, index: number): SnapshotMeta {
  const term = log.termAt(index);
  if (term === null || index > log.commitIndex || index <= log.snapshotIndex)
    throw new RaftInvariantError(`no snapshot can be taken at ${index}`);
  return { index, term, configuration: log.configurationAt(index) };
}

/**
 * Adopts a snapshot, which the next write makes the current one. The log behind it is dropped, except for the
 * trailing entries and those that followers still need: followers that reply need them now, and followers
 * that fetch a snapshot need them afterwards.
 */
export function compact(core: CoreState, snapshot: Snapshot): void {
  const { log, limits } = core;
  const { index } = snapshot.meta;
  const within = (bytes: number) => (from: number) => from < index && log.bytesBetween(from, index) <= bytes;
  // Fewer trailing entries are kept behind a small snapshot. Beyond its size, sending entries takes longer
  // than sending the snapshot.
  const maxBytes = Math.min(limits.trailingBytes, Math.max(snapshot.bytes, limits.trailingBytes / 4));
  const fetched = pinnedSnapshots(core).map(({ meta }) => meta.index);
  const following = [...core.progress.values()]
    .filter((peer) => peer.state === 'replicate' && peer.isActive(limits) && peer.match + 1 >= log.firstIndex)
    .map(({ match }) => match);
  const needed = [...fetched.filter(within(limits.pinnedBytes)), ...following.filter(within(maxBytes))];
  const trailing = { maxEntries: limits.trailingEntries, maxBytes };
  log.compact(snapshot, trailing, Math.min(index, ...needed));
  core.snapshotToWrite = snapshot;
}

/** The snapshots that followers fetch from this leader. */
export function pinnedSnapshots(core: CoreState): Snapshot[] {
  return [...core.progress.values()].flatMap(({ pinned }) => pinned ?? []);
}
