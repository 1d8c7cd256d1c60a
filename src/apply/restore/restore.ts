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
import { holdUnplaced, waitingRow } from './waiting.ts';
import { policyAfterRise } from '../settings.ts';

/** The least jump. It covers what a cluster counts while two clocks that agree differ. */
const LEAST_JUMP = 1e5;
/** A clock that is this far behind the last event of the state is wrong, and the counters jump by `BLIND_JUMP`. */
const CLOCK_SKEW_MS = 10_000;
const BLIND_JUMP = 1e12;

/**
 * Returns where the counters of a restored cluster begin. That is a multiple of the wall time, so each restore begins above
 * all earlier ones, whichever backups they had. Counters that are ahead of the clock advance with it.
 */
function floorOf(old: ClusterState, wallMs: number): number {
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
  const floor = floorOf(old, wallMs);
  if (floor > MAX_KEPT_COUNTER)
    throw new EvenkeelError('limit_exceeded', `a restore takes counters up to ${MAX_KEPT_COUNTER}`);
  // A state that knows no disk may have formed by accident. Its numbers say nothing about any broker.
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
  // The name of a resource that still waits for an earlier restore is only as new as it was then.
  const inUse = new Set(
    old.assignments.list().flatMap((row) => (waitsForDisks(row) ? [] : splitShard(row.shard).resource)),
  );
  for (const [key, row] of old.resources)
    state.loadResource(inUse.has(key) ? { ...row, namedAt: old.revision } : row);
  const inSync = new Set(old.assignments.list().flatMap((row) => row.inSync));
  for (const row of old.brokers.values())
    state.loadBroker(awaitingRegistration(row, floor, inSync.has(row.id)));
  state.begin(floor, old.timeMs);
  for (const row of old.assignments.list()) state.putAssignment(reopened(state, row));
  const [anyBroker] = [...state.brokers.values()]
    .filter(keepsRecords)
    .map(({ id }) => id)
    .sort();
  if (anyBroker !== undefined)
    for (const resource of state.resources.values())
      Array.from(holdUnplaced(state, resource, anyBroker, UNPLACED));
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
 * A broker that was down may have returned since, and one that has left may have the last copy in sync. They get the same
 * time to register as the others.
 */
function awaitingRegistration(
  { leaseOver: _over, ...row }: BrokerRow,
  floor: number,
  hasCopyInSync: boolean,
): BrokerRow {
  const broker = { ...row, incarnation: floor, imported: true, revision: floor };
  // A worker that is gone has nothing to bring back. It must get no shards, and not count as crashed later.
  if (!keepsRecords(row) && !isServing(row)) return broker;
  if (row.evicted !== undefined || (row.lifecycle === 'left' && !hasCopyInSync)) return broker;
  return { ...withoutCondition(broker), lifecycle: row.drain ? 'draining' : 'live', downSinceMs: null };
}

function reopened(state: ClusterState, row: AssignmentRow): Omit<AssignmentRow, 'revision'> {
  const rule = (waitsForDisks(row) && row.decision?.rule) || RESTORED;
  const waiting = withMeasures(waitingRow(state, { ...row, generation: state.maxGeneration }, rule), row);
  const resource = state.resources.get(splitShard(row.shard).resource);
  return resource?.durable === false
    ? { ...waiting, inSync: row.inSync, decision: null, ...(row.parked && { parked: row.parked }) }
    : waiting;
}
