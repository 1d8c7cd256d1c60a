// What the log alone says about leases. The Raft leader grants none once it has proposed to end a registration, and
// it records the length of its leases before it grants one.
import { namedResources } from '../../placement/model/broker/workers.ts';
import { compareStrings, isServing } from '../../placement/model/index.ts';
import type { BrokerRow, StateView } from '../state/index.ts';
import type { Refusal } from './problem.ts';

/**
 * A long lease is at most this many times the usual length. The leader also waits this many times as long for
 * a silent broker.
 */
export const LONG_LEASE_FACTOR = 3;

type Lengths = Pick<StateView, 'longestLeaseMs' | 'longLeasesUntilMs'>;

/** Returns until when a broker that was last heard at `heardAtMs` may serve shards. Both are cluster time, ms. */
export function freeAfter(heardAtMs: number, { longestLeaseMs, longLeasesUntilMs }: Lengths): number {
  const longMs = Math.min(heardAtMs + LONG_LEASE_FACTOR * longestLeaseMs, longLeasesUntilMs);
  return Math.max(heardAtMs + longestLeaseMs, longMs);
}

/** Returns until when a broker may serve on a lease that is no longer renewed, even if that time has passed. */
export function oldLeaseEndMs(row: BrokerRow, lengths: Lengths): number {
  // A process that has stopped has ended only its own lease. The process that it replaced may still have one.
  return hasEndedOnLease(row)
    ? freeAfter(row.downSinceMs ?? row.registeredAtMs, lengths)
    : replacedLeaseEndMs(row, lengths);
}

function hasEndedOnLease({ lifecycle, shutdown, leaseOver }: BrokerRow): boolean {
  return (lifecycle === 'down' || lifecycle === 'left') && shutdown !== 'stopped' && leaseOver !== true;
}

/** Returns until when a process that the broker's present one has replaced may serve on its lease. */
export function replacedLeaseEndMs(row: BrokerRow, lengths: Lengths): number {
  const { earlierHeardAtMs = row.registeredAtMs } = row;
  return earlierHeardAtMs === 0 ? 0 : freeAfter(earlierHeardAtMs, lengths);
}

/**
 * Refuses to delete these resources while one of their workers may have a lease. That worker would drop its unsaved
 * changes, and could share keys with the workers of a new resource of the same name.
 */
export function leasedWorkerRefusal(
  state: Pick<StateView, 'brokers'> & Lengths,
  deleted: ReadonlySet<string>,
  nowMs: number,
): Refusal | null {
  if (deleted.size === 0) return null;
  const leased = [...state.brokers.values()].flatMap((row) => {
    const named = namedResources(row.labels).filter(({ resource }) => deleted.has(resource));
    const [key] = named.map(({ resource }) => resource).sort(compareStrings);
    const endMs = isServing(row) ? Number.MAX_SAFE_INTEGER : oldLeaseEndMs(row, state);
    return key === undefined || row.imported || endMs <= nowMs ? [] : { id: row.id, key, endMs };
  });
  const [last] = leased.sort((a, b) => b.endMs - a.endMs || compareStrings(a.id, b.id));
  if (last === undefined) return null;
  const { id, key, endMs } = last;
  const message =
    endMs === Number.MAX_SAFE_INTEGER
      ? `${key} is still served by worker ${id}, which may have unsaved changes: stop all its workers first`
      : `worker ${id} may serve ${key} for another ${Math.ceil((endMs - nowMs) / 1_000)} s, until its lease is over: try again then`;
  return { code: 'refused', message };
}
