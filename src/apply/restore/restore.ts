import { isServing, splitShard, withMeasures, withoutCondition } from '../../../placement/model/index.ts';
import { COUNTS_PER_MS, keepsRecords, knowsDisks, MAX_KEPT_COUNTER } from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';
import {
  ClusterState,
  RESTORED,
  UNPLACED,
  waitsForDisks,
  type AssignmentRow,
  type BrokerRow,
} from '../../state/index.ts';
import { CLUSTER_VERSIONS } from '../../version.ts';
import { reserveUnplaced, waitingRow } from './waiting.ts';
import { policyAfterRise } from '../settings.ts';

/**
 * The least amount by which a restore raises the counters. It covers the small difference between two
 * synchronised clocks.
 */
const LEAST_JUMP = 1e5;
/**
 * A clock that is this far behind the state's last event is taken to be wrong. The counters then jump by
 * `BLIND_JUMP`.
 */
const CLOCK_SKEW_MS = 10_000;
const BLIND_JUMP = 1e12;

/**
 * Returns the number at which the counters of a restored cluster begin. It is a multiple of the wall time, so
 * each restore begins above all earlier ones, whichever backup it uses. Counters that are already ahead of
 * the clock advance by the time since the backup.
 */
function computeCounterFloor(old: ClusterState, wallMs: number): number {
  const { header, origin } = old;
  const incarnations = [...old.brokers.values()].map(({ incarnation }) => incarnation);
  const lastCreated = old.appliedIndex + (origin.createdFloor ?? 0);
  const highest = Math.max(lastCreated, old.maxGeneration, header.incarnationFloor, ...incarnations);
  const sinceMs = wallMs - (old.history.list().at(-1)?.wallMs ?? wallMs);
  const jump = sinceMs < -CLOCK_SKEW_MS ? BLIND_JUMP : LEAST_JUMP + Math.max(0, sinceMs) * COUNTS_PER_MS;
  return Math.max(wallMs * COUNTS_PER_MS, highest + jump);
}

/**
 * Returns the state with which a new group continues an old one. Revisions, generations, epochs, incarnations and session
 * numbers jump past all that the old group can have reached since. No copy of a durable shard counts as in sync until the
 * brokers have said what they have.
 *
 * @param wallMs now, ms since 1970
 * @param source what the old state came from, for the history
 * @throws EvenkeelError `limit_exceeded` if the counters have no room to jump
 */
export function restoredState(old: ClusterState, wallMs: number, source: string): ClusterState {
  const { header, origin } = old;
  const floor = computeCounterFloor(old, wallMs);
  if (floor > MAX_KEPT_COUNTER)
    throw new EvenkeelError('limit_exceeded', `a restore takes counters up to ${MAX_KEPT_COUNTER}`);
  // A state without any broker that stores records may have formed by accident. Its revisions then prove
  // nothing about what a broker has seen.
  const knownUpTo = knowsDisks(old) ? old.appliedIndex + (origin.createdFloor ?? 0) : 0;
  const state = new ClusterState();
  state.loadHeader({
    ...header,
    clusterVersion: CLUSTER_VERSIONS.max,
    policy: policyAfterRise(old, CLUSTER_VERSIONS.max),
    appliedIndex: floor - 1,
    maxGeneration: floor,
    incarnationFloor: floor,
    layout: null,
    events: [],
    origin: {
      lineage: Math.max(wallMs, (origin.lineage ?? 0) + 1),
      restore: {
        lineage: origin.lineage ?? 0,
        knownUpTo,
        floor,
        revision: old.revision,
        atMs: old.timeMs,
        lost: [],
      },
      ...(origin.stranded && { stranded: origin.stranded }),
    },
  });
  for (const row of old.tokens.values()) state.tokenTable.put(row.id, row);
  for (const row of old.history.list()) state.history.add(row);
  // Only resources in use get the backup's revision for their name. One that still waits for an earlier
  // restore keeps its older `namedAt`.
  const inUse = new Set(
    old.assignments.list().flatMap((row) => (waitsForDisks(row) ? [] : splitShard(row.shard).resource)),
  );
  for (const [key, row] of old.resources)
    state.loadResource(inUse.has(key) ? { ...row, namedAt: old.revision } : row);
  const inSync = new Set(old.assignments.list().flatMap((row) => row.inSync));
  for (const row of old.brokers.values())
    state.loadBroker(awaitingRegistration(row, floor, inSync.has(row.id)));
  state.begin(floor, old.timeMs);
  for (const row of old.assignments.list()) state.putAssignment(rowAfterRestore(state, row));
  const [anyBroker] = [...state.brokers.values()]
    .filter(keepsRecords)
    .map(({ id }) => id)
    .sort();
  if (anyBroker !== undefined)
    for (const resource of state.resources.values())
      Array.from(reserveUnplaced(state, resource, anyBroker, UNPLACED));
  state.noteEvent({ event: 'imported' });
  state.markRevision();
  state.history.add({
    id: state.history.lastId + 1,
    revision: floor,
    timeMs: state.timeMs,
    wallMs,
    event: 'restored',
    by: null,
    brokers: [],
    resource: null,
    shards: [],
    detail: ['given', `from revision ${old.revision} of ${source}`],
    because: [],
  });
  state.end();
  return state;
}

/**
 * Returns a broker's row as it waits to register with the restored cluster. Brokers that were down or had
 * left are awaited too, since one may have returned, or may have the last in-sync copy.
 */
function awaitingRegistration(
  { leaseOver: _over, ...row }: BrokerRow,
  floor: number,
  hasCopyInSync: boolean,
): BrokerRow {
  const broker = { ...row, incarnation: floor, imported: true, revision: floor };
  // A worker that was gone stays gone, since it has no records to bring back. It must get no shards, and must
  // not count as crashed later.
  if (!keepsRecords(row) && !isServing(row)) return broker;
  if (row.evicted !== undefined || (row.lifecycle === 'left' && !hasCopyInSync)) return broker;
  return { ...withoutCondition(broker), lifecycle: row.drain ? 'draining' : 'live', downSinceMs: null };
}

function rowAfterRestore(state: ClusterState, row: AssignmentRow): Omit<AssignmentRow, 'revision'> {
  const rule = (waitsForDisks(row) && row.decision?.rule) || RESTORED;
  const waiting = withMeasures(waitingRow(state, { ...row, generation: state.maxGeneration }, rule), row);
  const resource = state.resources.get(splitShard(row.shard).resource);
  return resource?.durable === false
    ? { ...waiting, inSync: row.inSync, decision: null, ...(row.parked && { parked: row.parked }) }
    : waiting;
}
