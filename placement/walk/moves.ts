/**
 * The walk takes shards to their aims, one safe step at a time. Writing the aims directly would not work: a
 * new leader may lack records, and the old leader may not yet know that it is replaced. So a move is
 * make-before-break, with a fence, and each step waits for a report from the brokers.
 *
 * Example: b1 hands a shard to b2.
 *
 * 1. `stage`: b2 joins the replicas, and copies the records while b1 still serves.
 * 2. `fence`: b2 is nearly in sync. The shard gets a new epoch, in which b1 accepts no writes.
 * 3. `cutOver`: b1 has reported that it has drained, and b2 has every record. b2 leads at a new epoch.
 *
 * Between `stage` and `fence`, the shard of a worker waits for its running work (`running-work.ts`).
 *
 * The move of a follower has two steps: `join`, and `seat` once the new copy is in sync. A move that cannot
 * finish is abandoned (`abandon.ts`). `queue.ts` orders the moves, and `start.ts` starts as many as the slots
 * allow. `docs/images/move.svg` draws the steps.
 */
import {
  hasFailed,
  splitShard,
  type Assignment,
  type DecidedAssignment,
  type Move,
  type Step,
  type Why,
} from '../model/index.ts';
import { abandon, groundsToAbandon } from './abandon.ts';
import { canCutOver, isNearEnough } from './fence.ts';
import { awaitsCheck, inSyncAfterCutOver } from './links.ts';
import { byRule, type Pass } from './pass.ts';
import { isPreparing, prepareMs } from './preparation.ts';
import { dropAtCutOver } from './replica-to-remove.ts';
import { waitsForWork, workWaitMs } from './running-work.ts';
import { waitsForSaves } from './saves.ts';

/** A move before it starts. */
export type NewMove = Omit<Move, 'step' | 'startedAtMs' | 'progressAtMs'>;

/**
 * Writes the first step of a move: it stages a hand-over, or lets a new copy join. A copy of an ephemeral
 * shard is in sync at once.
 */
export function startMove(pass: Pass, row: Assignment, start: NewMove, why: Why): Step {
  const { role, from, to, reason, copied, drops } = start;
  const [step, first] = role === 'leader' ? (['stage', 'staged'] as const) : (['join', 'joining'] as const);
  const fences = role === 'leader' && !needsStaging(pass, row, start);
  const times = { startedAtMs: pass.nowMs, progressAtMs: pass.nowMs };
  const move: Move = { role, from, to, step: fences ? 'fenced' : first, reason, copied, drops, ...times };
  const awaitsWork = role === 'leader' && workWaitMs(pass, row, start) > 0 && prepareMs(pass, row, to) === 0;
  const replicas = including(row.replicas, to);
  const inSync = pass.cluster.resourceOf(row.shard).durable ? row.inSync : including(row.inSync, to);
  const facts = { step, copies: copied, opensEpoch: fences, requires: [pass.needs(to)], why };
  if (pass.cluster.hasOwnPace(row.shard)) pass.ephemeralSlots.noteStart();
  const state = fences ? 'draining' : row.state;
  return pass.write(
    row,
    { ...move, drops: null },
    { replicas, inSync, state, move: awaitsWork ? { ...move, awaitsWork } : move },
    facts,
  );
}

/**
 * Starts a hand-over that no layout has planned. For a resource with its own pace, the hand-over starts only
 * if a slot is free.
 */
export function handOver(
  pass: Pass,
  row: Assignment,
  { to, reason }: Pick<Move, 'to' | 'reason'>,
  why: Why,
): void {
  if (waitsForSaves(pass, row)) return;
  const { shard, leader: from, replicas } = row;
  const move = {
    role: 'leader',
    from,
    to,
    drops: replicas.includes(to) ? null : from,
    copied: false,
    reason,
  } as const;
  if (!pass.cluster.hasOwnPace(shard) || pass.ephemeralSlots.allows(splitShard(shard).resource, move))
    startMove(pass, row, move, why);
}

/**
 * Whether a hand-over is staged first, which gives the destination time to prepare, and the old owner time to end its work. Otherwise the write that
 * starts the move also fences the leader. An operator's move is always staged, because the answer to the
 * operator says so.
 */
function needsStaging(pass: Pass, row: Assignment, move: NewMove): boolean {
  const mayFence = pass.cluster.leaderServes(row) && row.state === 'active';
  if (!mayFence || move.reason === 'operator' || !pass.cluster.hasOwnPace(row.shard)) return true;
  return prepareMs(pass, row, move.to) > 0 || workWaitMs(pass, row, move) > 0;
}

export function including(ids: readonly string[], id: string): readonly string[] {
  return ids.includes(id) ? ids : [...ids, id];
}

/** Takes a move in flight one step further if it is ready: fence, cut over, seat or abandon. */
export function advanceMove(pass: Pass, row: Assignment): void {
  const { move } = row;
  if (move === null) return;
  const grounds = groundsToAbandon(pass, row, move);
  if (grounds !== null) abandon(pass, row, move, grounds);
  else if (move.role === 'follower') seatIfJoined(pass, row, move);
  else if (move.step === 'staged') fenceIfReady(pass, row, move);
  else if (canCutOver(pass, row)) cutOver(pass, row, move);
}

function seatIfJoined(pass: Pass, row: Assignment, move: Move): void {
  if (!row.inSync.includes(move.to) || !pass.cluster.leaderServes(row)) return;
  if (move.drops !== null && !pass.mayDrop(row, move.drops)) return;
  const why = byRule('caught_up', `${move.to} has caught up`);
  pass.write(row, move, fieldsAfterFinish(pass, row, move), { step: 'seat', why });
}

function fenceIfReady(pass: Pass, row: Assignment, { awaitsWork, ...staged }: Move): void {
  const { to } = staged;
  if (!pass.cluster.leaderServes(row) || row.state !== 'active') return;
  if (hasFailed(row, to) || hasFailed(row, row.leader)) return;
  // An idle owner admits no work until the fence, so nothing may delay that any more.
  const isIdle = awaitsWork === true && pass.reports.ownersWork?.get(row.shard) === 'idle';
  if (!isIdle) {
    if (awaitsWork !== true && isPreparing(pass, row, staged)) return;
    if (waitsForSaves(pass, row) || awaitsCheck(pass, row, staged)) return;
    if (awaitsWork === true && waitsForWork(pass, row, row.move!)) return;
    if (awaitsWork !== true && workWaitMs(pass, row, staged) > 0) return beginWait(pass, row, staged);
  }
  const report = pass.report(row);
  const synced = row.inSync.includes(to);
  if (!synced && (report === null || !isNearEnough(report, pass.policy))) return;
  // `fenceTimeoutMs` counts from `progressAtMs`, so the fence resets that time.
  const move: Move = {
    ...staged,
    drops: dropAtCutOver(pass, row, staged),
    step: 'fenced',
    progressAtMs: pass.nowMs,
  };
  const rate = Math.round(report?.copiedPerSecond ?? 0);
  const lag = synced ? 'in sync' : `${report?.lagRecords} records behind and receives ${rate} a second`;
  const facts = { opensEpoch: true, requires: [pass.needs(to)], why: byRule('caught_up', `${to} is ${lag}`) };
  pass.write(row, { ...move, drops: null }, { state: 'draining', move }, { step: 'fence', ...facts });
}

/** Tells the owner that nothing but its running work delays the fence now. */
function beginWait(pass: Pass, row: Assignment, staged: Move): void {
  const move = { ...staged, awaitsWork: true, progressAtMs: pass.nowMs };
  const why = byRule('running_work', `${staged.to} is ready, and ${row.leader} may end its work`);
  pass.write(row, { ...move, drops: null }, { move }, { step: 'wait', why });
}

function cutOver(pass: Pass, row: Assignment, move: Move): void {
  const why = byRule('drained', `${row.leader} has drained and ${move.to} has all records`);
  const last = { ...move, drops: dropAtCutOver(pass, row, move) };
  pass.write(
    row,
    last,
    {
      leader: move.to,
      inSync: inSyncAfterCutOver(pass, row, last),
      state: 'assigning',
      ...fieldsAfterFinish(pass, row, move),
    },
    { step: 'cutOver', opensEpoch: true, requires: [pass.needs(move.to)], why },
  );
}

function fieldsAfterFinish(pass: Pass, row: Assignment, move: Move): Partial<DecidedAssignment> {
  return { move: null, failedMoves: 0, failures: pass.failures(row).filter(({ to }) => to !== move.to) };
}
