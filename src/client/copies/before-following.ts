// An engine may throw its copy away for the leader's. So before a copy that is out of sync follows, whatever the leader may lack is set aside.
import { openingOf } from '../../../placement/model/shard/copy-facts.ts';
import { hasLapsed } from '../../../placement/model/shard/lapsed.ts';
import { isAhead } from '../../../placement/model/shard/newest.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';
import type { BrokerLog } from '../replica/log.ts';
import type { BrokerView } from '../session/broker-view.ts';
import { asLogPosition, type Position } from './copy.ts';
import type { CopyDirectory, Entry } from './directory.ts';

const WHY = {
  kept: 'the shard went on without writes of this copy: it is set aside until an operator deletes it',
  inDoubt: 'the leader may lack writes of this copy: it is set aside, and deleted after keepDroppedMs',
  dropped: 'the copy is set aside, and deleted after keepDroppedMs',
};
export type AsideReason = keyof typeof WHY;

/** Remembers the processes with which a copy is in sync. */
export function noteInSync(entry: Entry, { inSync }: WatchedAssignment, { brokers }: BrokerView): void {
  entry.inSyncWith = inSync.map((id) => [id, brokers.get(id)?.incarnation ?? 0]);
}

/**
 * Whether a leader may lack writes of a copy. Positions do not show that for a leader that went back in time and has written since.
 * So a leader is also doubted if it has registered again since the copy was last in sync with it, unless the row shows
 * that it began this epoch with all writes of the copy, as after a restore, or that it has restarted with them.
 */
export function isInDoubt(
  self: string,
  entry: Entry,
  row: WatchedAssignment,
  theirs: Position,
  { brokers }: BrokerView,
): boolean {
  if (isAhead(asLogPosition(entry.position), asLogPosition(theirs))) return true;
  const incarnation = brokers.get(row.leader)?.incarnation;
  const was = entry.inSyncWith.find(([id]) => id === row.leader)?.[1];
  if (was === undefined || was === incarnation) return false;
  const { resumedAt } = row;
  const beganWithAll = resumedAt?.lastEpoch === entry.position.epoch && resumedAt.end >= entry.position.end;
  if (beganWithAll) return false;
  // The cluster counts on a lapsed copy if the leader is lost, and would forget one that is set aside.
  const opened = hasLapsed(row, self) ? openingOf(row, row.leader, incarnation) : undefined;
  if (opened === undefined || isAhead(asLogPosition(entry.position), opened)) return true;
  // A later epoch proves nothing after two restarts, since the leader may have gone back at the first, and begun that epoch then.
  return opened.lastEpoch !== entry.position.epoch && incarnation !== was + 1;
}

/** Moves the files of a closed copy away, and logs where they are. */
export async function setAside(
  { directory, log }: { readonly directory: CopyDirectory; readonly log: BrokerLog },
  entry: Entry,
  reason: AsideReason,
): Promise<void> {
  const path = await directory.setAside(entry, reason === 'kept');
  log[reason === 'dropped' ? 'info' : 'warn']({ shard: entry.shard, path }, WHY[reason]);
}
