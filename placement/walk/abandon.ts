import {
  fenceTimeoutOf,
  hasFailed,
  soundCopies,
  whyLeadsNothing,
  withFailure,
  type Assignment,
  type Move,
  type Step,
} from '../model/index.ts';
import { canCutOver } from './fence.ts';
import { whyCutOff } from './links.ts';
import { byRule, type Pass } from './pass.ts';
import { whyNotAwaited } from './running-work.ts';
import { whyUnsaved } from './saves.ts';

/** Why a move is abandoned. */
interface Grounds {
  readonly rule: string;
  readonly detail: string;
  /**
   * The side that has failed, or `null` if nobody has. After a failure, the shard goes to the back of the
   * queue.
   */
  readonly failedAt: 'destination' | 'leader' | null;
}

/**
 * Returns why a move cannot or should not finish, or `null`. The grounds are:
 *
 * - the destination is gone, or may no longer take the shard
 * - brokers that the move needs cannot reach each other
 * - the copy has stalled, or does not gain on the leader
 * - the fenced leader did not drain, or has lost the destination
 * - the shard is busy, and its destination should not wait for it
 * - the copy that a re-replication replaces is back
 */
export function groundsToAbandon(pass: Pass, row: Assignment, move: Move): Grounds | null {
  const { to, drops } = move;
  const fenced = move.step === 'fenced';
  // A fence is abandoned only if the old leader can serve again. Otherwise a promotion ends the move.
  if (fenced && !pass.cluster.leaderServes(row)) return null;
  if (fenced && !pass.isHeard(row.leader)) {
    // The old leader may be dead, so wait. Once its lease is over, the destination leads if it is in sync.
    const detail = `${row.leader}, which led it, was not heard within its lease; it is heard again or declared down within seconds`;
    pass.wait(row, 'leader_unheard', detail);
    return null;
  }
  if (!pass.isLive(to)) {
    return { rule: 'destination_gone', detail: `destination ${to} is ${pass.lifecycle(to)}`, failedAt: null };
  }
  const broken = pass.brokenConstraint(row, to);
  if (broken !== null) return { rule: 'constraint', detail: `destination ${to} ${broken}`, failedAt: null };
  // A new copy that fails has until `moveStallMs` to recover, since abandoning the move would drop that copy.
  if (hasFailed(row, to) && (fenced || !move.copied)) {
    return { rule: 'destination_gone', detail: `the copy on ${to} has failed`, failedAt: null };
  }
  if (fenced && pass.report(row)?.destinationRenewed === true) {
    return { rule: 'destination_renewed', detail: `${to} registered again after the fence`, failedAt: null };
  }
  if (fenced && pass.report(row)?.destinationFellBehind === true) {
    const detail = `${to} left the in-sync set after the fence`;
    return { rule: 'destination_behind', detail, failedAt: 'destination' };
  }
  if (fenced) return fenceTimedOut(pass, row, move);
  const bar = move.role === 'leader' ? whyLeadsNothing(pass.cluster.brokers.get(to)) : null;
  if (bar !== null)
    return { rule: 'destination_gone', detail: `destination ${to} may not lead (${bar})`, failedAt: null };
  const busy = whyNotAwaited(pass, row, move);
  if (busy !== null) return { rule: 'running_work', detail: busy, failedAt: null };
  const cut = whyCutOff(pass, row, move);
  if (cut !== null) return { rule: 'unreachable', detail: cut, failedAt: null };
  const isBack = drops !== null && pass.mayHold(row, drops) && soundCopies(row).includes(drops);
  if (move.role === 'follower' && move.reason === 'restore' && isBack) {
    return { rule: 'copy_returned', detail: `${drops} is back and in sync`, failedAt: null };
  }
  if (!row.inSync.includes(to)) return timedOut(pass, row, move);
  // A leader that has not confirmed the shard cannot be fenced.
  if (move.role !== 'leader' || !pass.reports.unconfirmed.has(row.shard)) return null;
  const detail = `${row.leader} did not confirm the shard within ${pass.policy.fenceTimeoutMs} ms (fenceTimeoutMs)`;
  return { rule: 'leader_unconfirmed', detail, failedAt: pass.isLoading(row, row.leader) ? null : 'leader' };
}

function fenceTimedOut(pass: Pass, row: Assignment, move: Move): Grounds | null {
  const timeoutMs = fenceTimeoutOf(pass.cluster.brokers.get(row.leader), pass.policy);
  const extraMs = ((pass.reports.patience ?? 1) - 1) * pass.policy.fenceTimeoutMs;
  const until = move.progressAtMs + timeoutMs + extraMs;
  if (canCutOver(pass, row)) return null;
  const unsaved = whyUnsaved(pass, row);
  if (unsaved !== null) return { rule: 'unsaved', detail: unsaved, failedAt: null };
  if (pass.reports.saving?.has(row.shard) === true) {
    // No row changes if the worker stops reporting its saves, so ask for another pass to check.
    pass.wakeAt(Math.max(until, pass.nowMs + pass.policy.passIntervalMs));
    return null;
  }
  pass.wakeAt(until);
  if (until > pass.nowMs) return null;
  const detail = `${row.leader} did not report drained within ${timeoutMs} ms (${timeoutMs === pass.policy.fenceTimeoutMs ? 'fenceTimeoutMs' : 'its handOverMs'}) of the fence`;
  const late = extraMs > 0 ? `, nor in ${extraMs} ms more while the nodes were slow` : '';
  return { rule: 'fence_timeout', detail: detail + late, failedAt: 'destination' };
}

function timedOut(pass: Pass, row: Assignment, move: Move): Grounds | null {
  const { moveStallMs, moveTimeoutMs } = pass.policy;
  const { progressAtMs, gainedAtMs = 0, destinationOutrun = false } = pass.report(row) ?? {};
  const stalled = Math.max(move.progressAtMs, progressAtMs ?? 0, gainedAtMs) + moveStallMs;
  const over = Math.max(move.startedAtMs, gainedAtMs) + moveTimeoutMs;
  pass.wakeAt(Math.min(stalled, over));
  if (over <= pass.nowMs && destinationOutrun && stalled > pass.nowMs) {
    const detail = `${row.leader} appended faster than ${move.to} could copy for ${moveTimeoutMs} ms (moveTimeoutMs)`;
    return { rule: 'timeout', detail, failedAt: 'leader' };
  }
  if (over <= pass.nowMs) {
    const detail = `${move.to} was not in sync within ${moveTimeoutMs} ms (moveTimeoutMs)`;
    return { rule: 'timeout', detail, failedAt: 'destination' };
  }
  if (stalled > pass.nowMs) return null;
  const detail = `${move.to} made no progress for ${moveStallMs} ms (moveStallMs)`;
  return { rule: 'stall', detail, failedAt: 'destination' };
}

/**
 * Abandons a move. The new copy is dropped, unless the shard needs it, or it is nearly complete after a fence
 * and so helps the next attempt. After a fence, the old leader serves again at a new epoch.
 */
export function abandon(pass: Pass, row: Assignment, move: Move, { rule, detail, failedAt }: Grounds): Step {
  const fenced = move.step === 'fenced';
  const stays = (fenced && isNearlyThere(pass, row, move)) || !pass.mayDrop(row, move.to);
  const drops = move.copied && !stays ? move.to : null;
  const failures = pass.failures(row);
  const change = {
    move: null,
    state: fenced ? 'assigning' : row.state,
    failedMoves: row.failedMoves + (failedAt === null ? 0 : 1),
    failures: failedAt === 'destination' ? withFailure(failures, move.to, pass.nowMs) : failures,
  };
  const requires = fenced ? [{ ...pass.needs(row.leader), allowDraining: true }] : [];
  const why = byRule(rule, detail);
  return pass.write(row, { ...move, drops }, change, { step: 'abandon', opensEpoch: fenced, requires, why });
}

/**
 * Whether the destination's copy is worth keeping after a fence. It is if the same process is in sync, was in
 * sync during the fence, or lacks few enough records for a new fence.
 */
function isNearlyThere(pass: Pass, row: Assignment, { to }: Move): boolean {
  const report = pass.report(row);
  if (!pass.mayHold(row, to) || report?.destinationRenewed === true) return false;
  if (row.inSync.includes(to) || report?.destinationFellBehind === true) return true;
  return (report?.lagRecords ?? Infinity) <= pass.policy.fenceMaxLagRecords;
}
