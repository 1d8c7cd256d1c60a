import {
  shardKey,
  splitShard,
  withMeasures,
  withoutCondition,
  type Assignment,
} from '../../../placement/model/index.ts';
import { FOUND, MAX_KEPT_COUNTER, RESTORED } from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { ClusterState, type AssignmentRow, type BrokerRow, type ResourceRow } from '../../state/index.ts';
import { CLUSTER_VERSIONS } from '../../version.ts';
import type { Sliced } from '../outcome.ts';

/**
 * Counters continue from this multiple of the wall time, so they also pass those of an earlier restore from the same
 * backup. No cluster counts that fast.
 */
const COUNTS_PER_MS = 100;
/** The least jump, in case the clock is wrong. */
const LEAST_JUMP = 1e12;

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
  const lastCreated = old.appliedIndex + (origin.createdFloor ?? 0);
  // A broker that has not returned since an earlier restore may have resources that its backup lacked.
  const isUnfinished = [...old.brokers.values()].some(({ imported }) => imported);
  const knownUpTo = (isUnfinished ? origin.restore?.knownUpTo : undefined) ?? lastCreated;
  const incarnations = [...old.brokers.values()].map(({ incarnation }) => incarnation);
  const highest = Math.max(lastCreated, old.maxGeneration, header.incarnationFloor, ...incarnations);
  const floor = Math.max(highest + LEAST_JUMP, wallMs * COUNTS_PER_MS);
  if (floor > MAX_KEPT_COUNTER)
    throw new EvenkeelError('limit_exceeded', `a restore takes counters up to ${MAX_KEPT_COUNTER}`);
  const state = new ClusterState();
  state.loadHeader({
    ...header,
    clusterVersion: CLUSTER_VERSIONS.max,
    appliedIndex: floor - 1,
    maxGeneration: floor,
    incarnationFloor: floor,
    layout: null,
    events: [],
    origin: {
      lineage: Math.max(wallMs, (origin.lineage ?? 0) + 1),
      restore: { lineage: origin.lineage ?? 0, knownUpTo, floor, atMs: old.timeMs, lost: [] },
    },
  });
  for (const row of old.tokens.values()) state.tokenTable.put(row.id, row);
  for (const row of old.history.list()) state.history.add(row);
  for (const row of old.resources.values()) state.loadResource(row);
  const inSync = new Set(old.assignments.list().flatMap((row) => row.inSync));
  for (const row of old.brokers.values()) state.loadBroker(expected(row, floor, inSync.has(row.id)));
  state.begin(floor, old.timeMs);
  for (const row of old.assignments.list()) state.putAssignment(reopened(state, row));
  const [anyBroker] = [...state.brokers.keys()].sort();
  if (anyBroker !== undefined)
    for (const resource of state.resources.values()) Array.from(holdUnplaced(state, resource, anyBroker));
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
function expected(row: BrokerRow, floor: number, hasCopyInSync: boolean): BrokerRow {
  const broker = { ...row, incarnation: floor, imported: true, revision: floor };
  if (row.evicted !== undefined || (row.lifecycle === 'left' && !hasCopyInSync)) return broker;
  return { ...withoutCondition(broker), lifecycle: row.drain ? 'draining' : 'live', downSinceMs: null };
}

function reopened(state: ClusterState, row: AssignmentRow): Omit<AssignmentRow, 'revision'> {
  const waiting = withMeasures(waitingRow(state, { ...row, generation: state.maxGeneration }, RESTORED), row);
  const resource = state.resources.get(splitShard(row.shard).resource);
  return resource?.durable === false ? { ...waiting, inSync: row.inSync, decision: null } : waiting;
}

/** Gives each shard of a durable resource that has no row one that waits, or the planner would place it empty. */
export function* holdUnplaced(state: ClusterState, resource: ResourceRow, broker: string): Sliced<void> {
  if (!resource.durable) return;
  const generation = state.maxGeneration + 1;
  for (let number = 0; number < resource.shards; number++) {
    const shard = shardKey(resource, number);
    if (!state.assignments.has(shard))
      state.putAssignment(
        waitingRow(state, { shard, leader: broker, replicas: [broker], generation }, FOUND),
      );
    yield;
  }
}

function waitingRow(
  state: ClusterState,
  { shard, leader, replicas, generation }: Pick<Assignment, 'shard' | 'leader' | 'replicas' | 'generation'>,
  rule: string,
): Omit<AssignmentRow, 'revision'> {
  const detail = 'after a restore, it waits until the brokers have said which copy is the newest';
  return {
    shard,
    leader,
    replicas,
    inSync: [],
    generation,
    epoch: generation,
    state: 'assigning',
    failedMoves: 0,
    move: null,
    drained: false,
    stagedIncarnation: null,
    served: 'before',
    decision: { step: 'place', reason: 'restore', rule, detail, revision: state.appliedIndex },
  };
}
