import {
  changeAfterConfirmation,
  changeAfterSync,
  dampingOnReach,
  failedOnLeader,
  hasFailed,
  hasFeature,
  hasLapsed,
  inSyncEvent,
  isComplete,
  isFailing,
  policyOfLog,
  withCondition,
} from '../../placement/model/index.ts';
import type { CommandOf, RowResult } from '../command/index.ts';
import type { AssignmentRow, ClusterState } from '../state/index.ts';
import { damp, trustRelease } from './brokers/verdicts.ts';
import { done, refuse, type Outcome, type Sliced } from './outcome.ts';
import { rewrite, servingIn } from './row.ts';

type Reported = CommandOf<'report'>['shards'][number];

/** Writes a leader's report: which copies are in sync, and whether a fenced leader has drained. */
export function* report(state: ClusterState, command: CommandOf<'report'>): Sliced<Outcome> {
  const refusal = notServing(state, command);
  if (refusal !== null) return refusal;
  const results: RowResult[] = [];
  for (const reported of command.shards) {
    results.push(reportShard(state, command.broker, reported));
    yield;
  }
  return done(results);
}

/** Makes shards active whose named leader confirms that it serves them. */
export function* confirm(state: ClusterState, command: CommandOf<'confirm'>): Sliced<Outcome> {
  const refusal = notServing(state, command);
  if (refusal !== null) return refusal;
  const results: RowResult[] = [];
  const isServing = servingIn(state);
  for (const { shard, generation } of command.shards) {
    const row = currentRow(state, command.broker, shard, generation);
    if ('leader' in row && row.state === 'assigning') {
      rewrite(state, row, { served: 'leader', ...changeAfterConfirmation(row, isServing) });
    }
    results.push('leader' in row ? acceptedResult(shard) : row);
    yield;
  }
  return done(results);
}

/**
 * Writes the condition of a broker's process: that it is stopping, how its disk is, which copies it keeps aside, or
 * whether other brokers reach it.
 */
export function setCondition(state: ClusterState, command: CommandOf<'setCondition'>): Outcome {
  const refusal = notServing(state, command);
  const row = state.brokers.get(command.broker);
  if (refusal !== null || row === undefined) return refusal ?? done({});
  const { kept: before, unreachable: wasUnreachable, ...rest } = withCondition(row, command);
  const kept = command.kept ?? before;
  const returns =
    wasUnreachable === true && command.unreachable === false && hasFeature(state, 'dampedLinks');
  state.putBroker({
    ...rest,
    ...(returns && dampingOnReach(row, state.timeMs, policyOfLog(state.policy))),
    ...(kept !== undefined && kept.copies !== 0 && { kept }),
    ...((command.unreachable ?? wasUnreachable) === true && { unreachable: true }),
  });
  return done({});
}

/** Refuses a message unless it comes from the newest incarnation of a broker that is neither down nor left. */
export function notServing(
  state: ClusterState,
  { broker, incarnation }: { broker: string; incarnation: number },
): Outcome | null {
  const row = state.brokers.get(broker);
  if (row === undefined || row.imported) {
    return refuse('must_register', `broker ${broker} is not registered`);
  }
  if (row.incarnation !== incarnation) {
    return refuse(
      'stale_incarnation',
      `broker ${broker} is at incarnation ${row.incarnation}, not ${incarnation}`,
    );
  }
  if (row.lifecycle === 'down' || row.lifecycle === 'left') {
    return refuse('must_register', `broker ${broker} is ${row.lifecycle}: register again`);
  }
  return null;
}

function reportShard(state: ClusterState, broker: string, reported: Reported): RowResult {
  const { shard } = reported;
  const row = currentRow(state, broker, shard, reported.generation);
  if (!('leader' in row)) return row;
  if (reported.failing !== undefined) return reportHandler(state, row, reported.failing);
  const named = new Set(reported.inSync ?? row.inSync);
  const leaderProblem = named.has(broker) ? null : selfReportedOutProblem(row, named);
  if (leaderProblem !== null) return { shard, result: 'stale', detail: leaderProblem };
  const inSync = row.replicas.filter((id) => named.has(id));
  if (inSync.length < named.size) {
    const strays = [...named].filter((id) => !row.replicas.includes(id));
    return { shard, result: 'stale', detail: `${strays.join(', ')} has no copy of it` };
  }
  const failed = inSync.find((id) => hasFailed(row, id) && !row.inSync.includes(id));
  if (failed !== undefined) return { shard, result: 'stale', detail: `${failed} reports its copy as failed` };
  const destination = row.move?.to;
  if (reported.drained) {
    if (row.state !== 'draining') return { shard, result: 'stale', detail: 'it is not fenced' };
    if (destination === undefined || !inSync.includes(destination)) {
      return { shard, result: 'stale', detail: `the destination ${String(destination)} is not in sync` };
    }
  }
  const drained = row.drained || reported.drained;
  const change = changeAfterSync(row, named, state.timeMs);
  // Only the leader knows whether a copy that it takes out of the set has a log of this history.
  const keepsLog = (id: string): boolean => reported.lapsed?.includes(id) ?? hasLapsed(row, id);
  if (change === null && (row.lapsed ?? []).every(keepsLog)) {
    // A change of `drained` alone needs no new generation, since no conditional write depends on it.
    if (drained !== row.drained) state.putAssignment({ ...row, drained });
    return acceptedResult(shard);
  }
  state.noteEvent(inSyncEvent(row, inSync));
  rewrite(state, row, { ...change, drained }, { keepsLog });
  return acceptedResult(shard);
}

function reportHandler(state: ClusterState, row: AssignmentRow, fails: boolean): RowResult {
  const { shard, leader } = row;
  if (row.state !== 'active') return { shard, result: 'stale', detail: 'it is not active' };
  const { failed: before, ...working } = row;
  const worker = state.brokers.get(leader)!;
  if (!fails) trustRelease(state, worker);
  if (fails && !isFailing(row)) {
    const failed = failedOnLeader(row, servingIn(state));
    // Before the cluster version with containment, a shard's first failure always damps its worker.
    if (failed.on.length === 1 && !hasFeature(state, 'containment')) damp(state, worker);
    rewrite(state, { ...row, failed }, {});
  } else if (!fails && before !== undefined) {
    rewrite(state, working, {});
    // The shard works after it has moved for a failure. This event asks for a new layout, which nothing else
    // would do if no worker was damped.
    if (!before.on.includes(leader) && hasFeature(state, 'containment'))
      state.noteEvent({ event: 'aim_missed', shard });
  }
  return acceptedResult(shard);
}

/**
 * Returns why a leader may not report itself out of sync, or `null` if it may. A leader does that when it
 * resigns, or finds an in-sync copy with more records than its own. One of the named copies then becomes leader,
 * so each must be known to be complete.
 */
function selfReportedOutProblem(row: AssignmentRow, named: ReadonlySet<string>): string | null {
  if (named.size === 0) return 'no copy would be in sync';
  const added = [...named].filter((id) => !isComplete(row, id));
  return added.length === 0 ? null : `${added.join(', ')} is not in sync, and its leader reports itself out`;
}

/** Returns the row of a shard if this broker may report on it, else the result that says why not. */
function currentRow(
  state: ClusterState,
  broker: string,
  shard: string,
  generation: number,
): AssignmentRow | RowResult {
  const row = state.assignments.get(shard);
  if (row === undefined) return { shard, result: 'unknown_shard', detail: 'it has no assignment' };
  if (row.leader !== broker) return { shard, result: 'not_leader', detail: `${row.leader} leads it` };
  if (row.generation !== generation) {
    return { shard, result: 'stale', detail: `it is at generation ${row.generation}, not ${generation}` };
  }
  // A leader that is not in sync has come back with a new store. It stays the named leader until another copy
  // is promoted, but may not report.
  if (!row.inSync.includes(broker)) {
    return { shard, result: 'not_leader', detail: `${broker} has no copy of it in sync` };
  }
  if (hasFailed(row, broker))
    return { shard, result: 'stale', detail: `${broker} reports its copy as failed` };
  return row;
}

function acceptedResult(shard: string): RowResult {
  return { shard, result: 'accepted', detail: '' };
}
