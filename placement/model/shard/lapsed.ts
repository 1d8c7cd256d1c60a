// What a row remembers of the copies that have left its in-sync set. docs/internals/failover.md has the proof.
import type { Assignment } from './assignment.ts';
import { holdersOf, mayHaveLostLog, soundCopies } from './copy-facts.ts';

type Lapses = Pick<Assignment, 'lapsed' | 'eligible'>;
type Holders = Pick<Assignment, 'inSync' | 'eligible' | 'failedCopies'>;

/**
 * Returns `next` with the lapsed and eligible copies that follow from a change. A copy that leaves the in-sync set has
 * *lapsed*. It is also *eligible* for as long as the set stays below `minInSync`, since nothing is acknowledged then.
 *
 * @param keepsLog Whether a copy still has the log that it had in the set. One that does not is forgotten.
 */
export function withLapses<Row extends Assignment>(
  next: Row,
  before: Lapses & Pick<Assignment, 'inSync'>,
  minInSync = 1,
  keepsLog: (copy: string) => boolean = () => true,
): Row {
  const { replicas, inSync } = next;
  if (inSync.length === replicas.length) return withoutLapses(next);
  const isOut = (id: string): boolean => !inSync.includes(id) && !mayHaveLostLog(next, id) && keepsLog(id);
  const lapsed = replicas.filter((id) => isOut(id) && (before.inSync.includes(id) || hasLapsed(before, id)));
  const eligible = inSync.length < minInSync ? lapsed.filter((id) => isComplete(before, id)) : [];
  return {
    ...withoutLapses(next),
    ...(lapsed.length > 0 && { lapsed }),
    ...(eligible.length > 0 && { eligible }),
  };
}

/** Returns the row without its lapsed and eligible copies, for a change after which their logs prove nothing. */
export function withoutLapses<Row extends Lapses>(row: Row): Row {
  if (row.lapsed === undefined) return row;
  const { lapsed: _lapsed, eligible: _eligible, ...plain } = row;
  return plain as Row;
}

export function hasLapsed({ lapsed }: Lapses, broker: string): boolean {
  return lapsed?.includes(broker) === true;
}

/** Whether the broker's copy has every acknowledged record: it is in sync, or eligible. */
export function isComplete(row: Lapses & Pick<Assignment, 'inSync'>, broker: string): boolean {
  return row.inSync.includes(broker) || row.eligible?.includes(broker) === true;
}

/**
 * Whether only an eligible copy could take the shard over. Those count only while no sound copy in sync is on a serving
 * broker, because a leader that runs does not ask them before it answers a read.
 */
export function needsEligible(row: Holders, serves: (broker: string) => boolean): boolean {
  return row.eligible !== undefined && !soundCopies(row).some(serves);
}

/** Returns the copies that may take the shard over. A leader that has left the set may follow itself as an eligible copy. */
export function successorsOf(
  row: Holders & Pick<Assignment, 'leader'>,
  serves: (broker: string) => boolean,
): readonly string[] {
  const copies = needsEligible(row, serves) ? holdersOf(row) : soundCopies(row);
  return copies.filter((id) => id !== row.leader || !row.inSync.includes(id));
}

/**
 * Returns the in-sync set with which a copy is promoted. A failed leader that has left the set empty returns to it if it is
 * eligible. Its successor would otherwise be the only copy in sync, and lead without comparing its log.
 */
export function inSyncOnPromotion(row: Holders & Pick<Assignment, 'leader'>, to: string): readonly string[] {
  const before = row.inSync.length === 0 && isComplete(row, row.leader) ? [row.leader] : row.inSync;
  return before.includes(to) ? before : [...before, to];
}

/** Returns a serving broker whose copy has every acknowledged record and has not failed, if there is one. */
export function findHolder(row: Holders, serves: (broker: string) => boolean): string | undefined {
  return holdersOf(row).find(serves);
}
