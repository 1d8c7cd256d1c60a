import { tooFewInSync } from '../../../placement/model/resource/resource.ts';
import { EvenkeelError } from '../../errors.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';

/**
 * Returns the error `too_few_in_sync` if a shard has fewer in-sync copies than its `minInSync`, and otherwise
 * `null`. A leader checks this before it accepts a record, and again before it acknowledges the record.
 *
 * @param inSync The in-sync set of a report that was accepted after this row, if there is one.
 */
export function appendRefusal(row: WatchedAssignment, inSync = row.inSync): EvenkeelError | null {
  const lack = tooFewInSync(inSync, row);
  if (lack === null) return null;
  return new EvenkeelError(
    'too_few_in_sync',
    `${row.name ?? row.shard}: ${lack}; retry once a copy has caught up`,
  );
}
