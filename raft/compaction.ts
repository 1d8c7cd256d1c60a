import type { CoreState } from './core-state.ts';
import { RaftInvariantError } from './errors.ts';
import type { Snapshot, SnapshotMeta } from './types.ts';

/** Describes a snapshot that the state machine can take at this index, never past the commit index (hazard 26). */
export function snapshotAt({ log }: CoreState, index: number): SnapshotMeta {
  const term = log.termAt(index);
  if (term === null || index > log.commitIndex || index <= log.snapshotIndex)
    throw new RaftInvariantError(`no snapshot can be taken at ${index}`);
  return { index, term, configuration: log.configurationAt(index) };
}

/**
 * Adopts a snapshot. The next write makes it the current one. The log behind it goes, except for the trailing entries
 * and those that followers will need once they have the snapshot that they fetch now.
 */
export function compact(core: CoreState, snapshot: Snapshot): void {
  const { log, limits } = core;
  const { index } = snapshot.meta;
  const needed = pinnedSnapshots(core)
    .map(({ meta }) => meta.index)
    .filter((from) => from < index && log.bytesBetween(from, index) <= limits.pinnedBytes);
  // Past the size of the snapshot, entries take a follower longer than the snapshot does.
  const maxBytes = Math.min(limits.trailingBytes, Math.max(snapshot.bytes, limits.trailingBytes / 4));
  const trailing = { maxEntries: limits.trailingEntries, maxBytes };
  log.compact(snapshot, trailing, Math.min(index, ...needed));
  core.snapshotToWrite = snapshot;
}

/** The snapshots that followers fetch from this leader. */
export function pinnedSnapshots(core: CoreState): Snapshot[] {
  return [...core.progress.values()].flatMap(({ pinned }) => pinned ?? []);
}
