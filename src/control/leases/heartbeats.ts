import { hasWorkerLabel } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { StateView } from '../../state/index.ts';
import type { HeartbeatAnswer, HeartbeatParams } from '../../node/index.ts';
import type { LeaderTerm } from '../leader-term.ts';
import { readCopyStates } from '../reports/copy-states.ts';
import type { BrokerTimings } from './timings.ts';
import { currentRow, recordContact } from './contact.ts';

/**
 * Records a heartbeat and grants a lease. Before granting, it waits for a quorum round that starts after the
 * heartbeat arrived, which proves that this node still leads. No lease is granted while an entry that ends
 * the broker's incarnation is in flight.
 */
export async function heartbeat(
  leaderTerm: LeaderTerm,
  state: StateView,
  timings: BrokerTimings,
  params: HeartbeatParams,
): Promise<HeartbeatAnswer> {
  noteHeartbeat(leaderTerm, state, params);
  await confirm(leaderTerm);
  leaderTerm.assertLeading();
  return grantLease(leaderTerm, state, timings, params);
}

/**
 * Like `heartbeat` for several sessions, with one quorum round for all. A session that is refused gets `null`
 * as its answer.
 */
export async function heartbeats(
  leaderTerm: LeaderTerm,
  state: StateView,
  timings: BrokerTimings,
  sessions: readonly HeartbeatParams[],
): Promise<(HeartbeatAnswer | null)[]> {
  const noted = sessions.map((params) => unlessRefused(() => noteHeartbeat(leaderTerm, state, params)));
  await confirm(leaderTerm);
  leaderTerm.assertLeading();
  return sessions.map((params, i) =>
    noted[i] === null ? null : unlessRefused(() => grantLease(leaderTerm, state, timings, params)),
  );
}

/** Resolves after a quorum round. A lease that is longer than the log's record is written to the log first. */
function confirm({ leases: { longest, rounds } }: LeaderTerm): Promise<void> {
  return longest.isCovered ? rounds.join() : longest.record().then(() => rounds.join());
}

function unlessRefused<T>(step: () => T): T | null {
  try {
    return step();
  } catch (error) {
    if (error instanceof EvenkeelError) return null;
    throw error;
  }
}

function noteHeartbeat(leaderTerm: LeaderTerm, state: StateView, params: HeartbeatParams): void {
  leaderTerm.leases.leaseless.assertHeard(params.broker, params.leaseless);
  recordContact(leaderTerm, state, params);
  leaderTerm.leases.leaseless.note(params.broker, params.leaseless);
  leaderTerm.reports.freeSpace.note(params);
  leaderTerm.reports.vitals.note(params);
  leaderTerm.reports.links.note(params);
  leaderTerm.reports.waits.note(params, leaderTerm.nowMs());
  leaderTerm.outages.witnesses.note(params);
  leaderTerm.leases.stalls.note(params);
  leaderTerm.reports.owners.note(params, leaderTerm.nowMs());
  noteCopyStates(leaderTerm, state, params);
  leaderTerm.reports.unsaved.note(params);
  leaderTerm.workers.traffic.note(params, leaderTerm.nowMs());
  leaderTerm.workers.keyLoads.note(params, leaderTerm.nowMs());
}

function noteCopyStates(leaderTerm: LeaderTerm, state: StateView, params: HeartbeatParams): void {
  const copies = readCopyStates(state, params);
  leaderTerm.reports.marks.note(params, copies, leaderTerm.nowMs());
  for (const shard of leaderTerm.reports.copies.note(params, copies, leaderTerm.nowMs()))
    leaderTerm.outages.unserved.askAgain(shard, params.broker);
}

function grantLease(
  leaderTerm: LeaderTerm,
  state: StateView,
  timings: BrokerTimings,
  { broker, incarnation, session, requests, checking }: HeartbeatParams,
): HeartbeatAnswer {
  const row = currentRow(state, broker, incarnation);
  if (!leaderTerm.leases.liveness.mayLease(broker)) {
    throw new EvenkeelError('unavailable', `broker ${broker} is being registered or declared gone; retry`);
  }
  if (!leaderTerm.leases.longest.isCovered)
    throw new EvenkeelError(
      'unavailable',
      'the Raft leader has yet to record the length of its leases; retry',
    );
  const { leaseMs, heartbeatMs } = leaderTerm.lease();
  const discardUnsaved = leaderTerm.reports.unsaved.takeDiscards(broker);
  return {
    lifecycle: row.lifecycle,
    leaseMs,
    ...(heartbeatMs > timings.heartbeatMs && { heartbeatMs }),
    // The broker has got its other timings from an earlier Raft leader, whose settings may differ.
    ...(session.term !== leaderTerm.term && { heartbeatMs, marginMs: timings.marginMs }),
    ...(leaderTerm.membersLeftBehind.length > 0 && { leftBehind: leaderTerm.membersLeftBehind }),
    term: leaderTerm.term,
    loadReportMs: leaderTerm.reports.loads.reportMs,
    ...(checking && { checkAwaited: leaderTerm.reports.vitals.isCheckAwaited(broker, leaderTerm.nowMs()) }),
    ...leaderTerm.reports.links.answerTo(broker),
    ...(requests && { halted: leaderTerm.workers.isHalted(row) }),
    ...(requests && leaderTerm.workers.cannotLoad(row) && { cannotLoad: true }),
    ...(requests && leaderTerm.workers.cannotSave(row) && { cannotSave: true }),
    ...(discardUnsaved && { discardUnsaved }),
    // A worker may have been revived after losing shards. So its lease counts only once it has seen the
    // revision of its own row, which is newer than those losses.
    ...(hasWorkerLabel(row.labels) && { leaseFromRevision: row.revision }),
  };
}
