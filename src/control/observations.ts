import { isServing, type Observations } from '../../placement/model/index.ts';
import type { ParamsOf } from '../node/index.ts';
import { assignmentWithId, type BrokerRow, type StateView } from '../state/index.ts';
import type { Unserved } from './outages/unserved-shards.ts';
import type { LeaderTerm } from './leader-term.ts';

/**
 * The most waiting shards that an answer lists. The oldest waits are kept, so a shard that waits too long is
 * never overlooked.
 */
const MAX_WAITS = 5_000;
/**
 * The most unserved shards that an answer passes on from heartbeats. The condition of further owners' shards
 * is then unknown.
 */
const MAX_REPORTED = 50_000;
/**
 * An owner whose connection has closed counts as having missed a heartbeat after this many heartbeat
 * intervals.
 */
const MISSED_BEAT = 1.25;

type Report = Observations['reports'][number];

/**
 * Returns what the Raft leader knows about shards beyond their rows: about all shards, or about the given
 * shard.
 */
export function observe(
  leaderTerm: LeaderTerm,
  state: StateView,
  { shard }: ParamsOf<'shard.observations'>,
): Observations {
  const nowMs = leaderTerm.nowMs();
  const ids = shard === undefined ? state.brokers.keys() : [state.assignments.get(shard)?.leader ?? ''];
  const owners = [...ids].flatMap((id) => state.brokers.get(id) ?? []).filter(isServing);
  const reports: Report[] = [];
  let room = MAX_REPORTED;
  for (const owner of owners) {
    const report = buildOwnerReport(leaderTerm, state, owner, room > 0);
    if (report === null) continue;
    reports.push(report);
    room -= report.unserved.reduce((sum, { shards }) => sum + shards.length, 0);
  }
  const { unserved } = leaderTerm.outages;
  const waits = listWaits(shard === undefined ? unserved.list() : [unserved.get(shard) ?? []].flat(), nowMs);
  const copies = leaderTerm.reports.copies.listBusy(shard).slice(0, MAX_REPORTED);
  const notReached = leaderTerm.reports.links.notReached();
  return {
    nowMs,
    absent: owners.flatMap((owner) => describeAbsence(leaderTerm, owner)),
    reports,
    waits,
    ...(notReached.size > 0 && { notReached: Array.from(notReached, ([id, by]) => [id, [...by]] as const) }),
    ...(copies.length > 0 && { copies }),
    ...(shard === undefined && {
      traffic: leaderTerm.workers.traffic.list(nowMs),
      ...troubledKeys(leaderTerm),
    }),
  };
}

function troubledKeys({ workers, reports }: LeaderTerm): Pick<Observations, 'keyLoads' | 'stuckSaves'> {
  const all = workers.keyLoads.list();
  const troubled = new Set(
    all.filter(({ failed, check }) => (failed ?? check?.error) !== undefined).map(({ resource }) => resource),
  );
  const keyLoads = all.filter(({ resource }) => troubled.has(resource));
  const stuckSaves = reports.unsaved.listStuck();
  return { ...(keyLoads.length > 0 && { keyLoads }), ...(stuckSaves.length > 0 && { stuckSaves }) };
}

/**
 * Lists the unserved shards with the time for which each has waited. Shards that are opening come first,
 * because their condition depends on that time.
 */
function listWaits(unserved: Iterable<Unserved>, nowMs: number): [string, number][] {
  const opening: [string, number][] = [];
  const others: [string, number][] = [];
  for (const { shard, cause, sinceMs } of unserved) {
    // These shards need no entry, because the owner's row says since when the owner is down.
    if (cause === 'owner_down') continue;
    const list = cause === 'opening' ? opening : others;
    if (list.length < MAX_WAITS) list.push([shard, nowMs - sinceMs]);
  }
  return [...opening, ...others].slice(0, MAX_WAITS);
}

/** Returns an entry if the broker has missed a heartbeat. */
export function describeAbsence(leaderTerm: LeaderTerm, row: BrokerRow): Observations['absent'] {
  const { liveness } = leaderTerm.leases;
  // A broker that this Raft leader has never heard may have died with the last one.
  if (row.imported || liveness.isConnected(row)) return [];
  const forMs = Math.round(liveness.silentForMs(row.id, row.incarnation));
  const { heartbeatMs, leaseMs } = leaderTerm.lease();
  if (forMs < MISSED_BEAT * heartbeatMs) return [];
  return [{ broker: row.id, presence: forMs > leaseMs ? 'silent' : 'disconnected', forMs }];
}

function buildOwnerReport(
  leaderTerm: LeaderTerm,
  state: StateView,
  owner: BrokerRow,
  hasRoom: boolean,
): Report | null {
  const report = leaderTerm.reports.owners.of(owner);
  if (report === undefined) return null;
  const ageMs = leaderTerm.nowMs() - report.atMs;
  const unserved = (hasRoom ? report.unserved : []).map(({ shards, ...why }) => ({
    ...why,
    shards: Object.entries(shards).flatMap(([id, forMs]): [string, number][] => {
      const row = assignmentWithId(state, id);
      return row?.leader === owner.id ? [[row.shard, forMs + ageMs]] : [];
    }),
  }));
  const isPartial = report.moreUnserved || unserved.length < report.unserved.length;
  return { broker: owner.id, unserved, isPartial, lastError: report.lastError ?? null };
}
