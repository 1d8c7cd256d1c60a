import { isFailing } from '../../../placement/model/index.ts';
import { shardIdOf, type AssignmentRow, type BrokerRow } from '../../state/index.ts';
import type { Liveness } from '../leases/liveness.ts';
import type { OwnerReports } from '../reports/owner-reports.ts';

/** What the Raft leader has heard from workers. */
export interface Heard {
  readonly liveness: Liveness;
  readonly ownerReports: OwnerReports;
}

/** How a shard fares on its owner. A heartbeat tells of the first failure, and the row only of the third. */
export function outcomeOf(
  { ownerReports }: Heard,
  row: AssignmentRow,
  owner: BrokerRow,
): 'works' | 'fails' | 'pending' {
  const cause = ownerReports.of(owner)?.unserved.find(({ shards }) => shardIdOf(row) in shards)?.cause;
  if (isFailing(row) || cause === 'handler_fails') return 'fails';
  return row.state === 'active' && cause === undefined ? 'works' : 'pending';
}

export function isHeard({ liveness }: Heard, worker: BrokerRow): boolean {
  return [...liveness.unheard([worker])].length === 0;
}
