import {
  hasFailed,
  hasOwnPace,
  isOptional,
  whyLeadsNothing,
  whyNoNewCopies,
  type Assignment,
  type Broker,
  type Hold,
  type WaitReason,
  type Why,
  isComplete,
} from '../model/index.ts';
import { OpenRings, resolveFull } from './full.ts';
import { whyCutOff } from './links.ts';
import { startMove } from './moves.ts';
import { byRule, type Pass } from './pass.ts';
import { isAwaited, isLeased } from './promote.ts';
import type { QueuedMove, MoveQueue } from './queue.ts';
import { waitsForSaves } from './saves.ts';
import { stopWait } from './stopped.ts';
import { watchedUntilMs } from '../service/index.ts';
import { lackOfSpace, needsItsFullLeader } from './space.ts';

/**
 * Starts the moves that slots and capacity allow, in the order of the queue.
 *
 * @param hold What keeps the optional moves from starting. A pause keeps all moves from starting.
 */
export function startMoves(
  pass: Pass,
  queue: MoveQueue,
  hold: Hold | null,
  why: (entry: QueuedMove) => Why,
): void {
  if (hold === 'paused') return;
  const withoutRoom: QueuedMove[] = [];
  const rings = new OpenRings(pass, queue);
  // In a ring, each move needs the place that the next one frees. An optional move must not take the ring's last
  // free place. It gives way only to moves that are about to start, so that no move waits for ever.
  const isAboutToStart = (entry: QueuedMove): boolean =>
    entry.row.move !== null ||
    pass.written.has(entry.row.shard) ||
    [null, 'slot'].includes(obstacleTo(pass, entry, hold));
  for (const { entries, isFull } of listLanes(pass, queue)) {
    for (const entry of entries) {
      if (isFull() || (hold !== null && isOptional(entry.reason))) break;
      const { row, to } = entry;
      const obstacle = obstacleTo(pass, entry, hold);
      if (obstacle === 'no_room') withoutRoom.push(entry);
      if (obstacle !== null) continue;
      const givesWay = isOptional(entry.reason) && rings.shutOutBy(entry).some(isAboutToStart);
      if (givesWay) continue;
      if (to === null) pass.write(row, entry, {}, { step: 'drop', why: why(entry) });
      else startMove(pass, row, { ...entry, to }, why(entry));
    }
  }
  // A full broker may still get room from a move in flight. Only when nothing moves are such moves stuck.
  const isStuck =
    withoutRoom.length > 0 && isAtRest(pass) && hold !== 'settling' && !pass.followsOutdatedLayout;
  if (isStuck) makeRoom(pass, queue, hold, withoutRoom);
}

/** Frees room for moves that only a full broker keeps from starting. */
function makeRoom(pass: Pass, queue: MoveQueue, hold: Hold | null, withoutRoom: QueuedMove[]): void {
  // While optional moves wait for approval, one of them may free the room that a needed move lacks.
  const hasFreedRoom = hold !== null && freeCapacity(pass, queue, withoutRoom);
  if (!hasFreedRoom) resolveFull(pass, withoutRoom);
}

/** The queued moves of one kind, and a test of whether all slots for that kind are taken. */
interface Lane {
  readonly entries: Iterable<QueuedMove>;
  readonly isFull: () => boolean;
}

/** Returns the lanes in the order in which they are served: drops, hand-overs, and then copies. */
function listLanes(pass: Pass, queue: MoveQueue): Lane[] {
  const { slots, ephemeralSlots, policy } = pass;
  const mayStartEphemeral = (): boolean =>
    queue.hasEphemeral && hasOwnPace({ durable: false }, pass.cluster.facts) && !ephemeralSlots.isSpent;
  return [
    { entries: queue.lanes.drops, isFull: () => false },
    {
      entries: queue.lanes.handOvers,
      isFull: () => slots.handovers >= policy.maxConcurrentHandovers && !mayStartEphemeral(),
    },
    { entries: queue.lanes.copies, isFull: () => slots.copies >= policy.maxConcurrentMoves },
  ];
}

/** Whether the pass has written nothing, and no move is in flight. */
function isAtRest({ steps, slots, ephemeralSlots }: Pass): boolean {
  return steps.length === 0 && slots.copies + slots.handovers + ephemeralSlots.inFlight === 0;
}

/**
 * Starts an optional move that frees the destination of a blocked drain or re-replication. Those never wait
 * for approval, so the freeing move must not either. Returns whether a move was started. Freeing moves that
 * lack capacity themselves are added to `blocked`.
 */
function freeCapacity(pass: Pass, queue: MoveQueue, blocked: QueuedMove[]): boolean {
  const optional = queue.list().filter(({ reason }) => isOptional(reason));
  const full = new Set(blocked.map(({ to }) => to));
  for (const broker of full) {
    const leaving = new Set(optional.filter(({ drops }) => drops === broker).map(({ row }) => row));
    for (const entry of optional) {
      const { row, to, drops } = entry;
      // If the full broker leads the shard, its copy can leave only after the hand-over, so the hand-over
      // qualifies too.
      if (to === null || !leaving.has(row) || (drops !== broker && row.leader !== broker)) continue;
      const obstacle = obstacleTo(pass, entry, null);
      if (obstacle === null) {
        startMove(
          pass,
          row,
          { ...entry, to },
          byRule('frees_capacity', `a drain or restore needs capacity on ${broker}`),
        );
        return true;
      }
      if (obstacle !== 'no_room') continue;
      blocked.push(entry);
      full.add(to);
    }
  }
  return false;
}

/** Returns what a move must wait for, or `null` if the move may start now. */
export function obstacleTo(pass: Pass, entry: QueuedMove, hold: Hold | null): WaitReason | null {
  const { to } = entry;
  const stop = pass.stopped.by(entry);
  if (stop !== undefined) return stopWait(stop);
  if (hold === 'paused' || (hold !== null && isOptional(entry.reason))) return hold;
  // The factor has been lowered since the layout was made, and the next one will not want this copy.
  if (hold === 'settling' && entry.adds && aimsAboveFactor(pass, entry.row)) return hold;
  if (to !== null && !hasSlot(pass, entry, to)) return 'slot';
  return (
    obstacleInShard(pass, entry) ??
    (to === null ? obstacleToDrop(pass, entry, hold) : obstacleAtDestination(pass, entry, to))
  );
}

function aimsAboveFactor({ cluster }: Pass, { shard, aim }: Assignment): boolean {
  return (aim?.replicas.length ?? 0) > cluster.resourceOf(shard).replicationFactor;
}

/** Returns what the shard itself must finish before any move of it can start, or `null`. */
function obstacleInShard(pass: Pass, entry: QueuedMove): WaitReason | null {
  const { row, drops } = entry;
  if (needsEarlierMove(entry) || row.move !== null || pass.written.has(row.shard)) return 'earlier_move';
  // Wait until the leader has confirmed the shard. The confirmation raises the generation, so an earlier step
  // would be refused as stale.
  if (!pass.cluster.leaderServes(row) || row.state !== 'active' || hasFailed(row, row.leader))
    return 'leader';
  if (waitsForSaves(pass, row)) return 'unsaved';
  if (drops !== null && !pass.serves(drops) && (isLeased(pass, row, drops) || isAwaited(pass, row, drops)))
    return 'leased';
  return null;
}

/**
 * Whether another move of the same shard must come first. The leader's copy can leave only after the
 * hand-over, and a hand-over that makes no copy needs the move that makes it.
 */
function needsEarlierMove({ row, role, from, to, adds }: QueuedMove): boolean {
  return role === 'follower' ? from === row.leader : !adds && !row.replicas.includes(to ?? '');
}

/** Returns what the drop of a surplus copy must wait for, or `null`. */
function obstacleToDrop(pass: Pass, { row, drops }: QueuedMove, hold: Hold | null): WaitReason | null {
  const surplus = drops ?? '';
  const { durable, replicationFactor, minInSync = 1 } = pass.cluster.resourceOf(row.shard);
  if (hold === 'settling' || pass.followsOutdatedLayout || row.replicas.length <= replicationFactor)
    return 'settling';
  const behind = row.aim?.replicas.find((id) => row.replicas.includes(id) && !row.inSync.includes(id));
  // A copy on a broker that is not live is kept only if appends would stop without it.
  const isOfUse = pass.isLive(surplus) || (minInSync > 1 && row.inSync.length <= minInSync);
  if (durable && behind !== undefined && isOfUse && isComplete(row, surplus)) {
    pass.wait(row, 'out_of_sync', `the surplus copy on ${drops} stays while ${behind} is not in sync`);
    return 'out_of_sync';
  }
  return pass.mayDrop(row, surplus) ? null : unheard(pass);
}

/** Returns why the destination cannot take the copy or the leadership yet, or `null`. */
function obstacleAtDestination(pass: Pass, entry: QueuedMove, to: string): WaitReason | null {
  const { row, copied, adds } = entry;
  if (!pass.mayHold(row, to) || isClosedTo(entry, pass.cluster.brokers.get(to))) return 'settling';
  const fromMs = earliestStartMs(pass, entry, to);
  if (pass.nowMs < fromMs) {
    pass.wakeAt(fromMs);
    return 'settling';
  }
  if (!pass.isHeard(to)) return unheard(pass);
  const cut = whyCutOff(pass, row, { ...entry, to });
  if (cut !== null) {
    pass.wait(row, 'unreachable', cut);
    return 'unreachable';
  }
  if (adds) return pass.hasCapacity(to) ? waitForSpace(pass, row, to) : 'no_room';
  return copied || !pass.cluster.resourceOf(row.shard).durable ? null : waitForCopies(pass, row, to);
}

/** Returns why a hand-over must wait for a copy in sync, or `null`. */
function waitForCopies(pass: Pass, row: Assignment, to: string): WaitReason | null {
  if (!row.inSync.includes(to)) {
    pass.wait(row, 'out_of_sync', `${to} is to lead it, but its copy is not in sync`);
    return 'out_of_sync';
  }
  if (!needsItsFullLeader(pass, row)) return null;
  pass.wait(
    row,
    'out_of_sync',
    `${row.leader} lacks disk space, but leads on, since minInSync needs its copy`,
  );
  pass.wakeAt(pass.nowMs + pass.policy.passIntervalMs);
  return 'out_of_sync';
}

/**
 * Returns the cluster time from which a move may start. Only a move for balance waits: until its service
 * balances shards towards the destination, and until the shard is no longer watched as the cause of a crash.
 */
function earliestStartMs(pass: Pass, { row, reason, resource }: QueuedMove, to: string): number {
  if (!isOptional(reason)) return 0;
  const balancesAtMs = pass.service(resource).balancesAtMs(pass.cluster.brokers.get(to)!);
  return Math.max(balancesAtMs, watchedUntilMs(pass, row));
}

/**
 * Returns why a copy must wait for disk space on its destination, or `null`. No row changes when a disk gets
 * space, so this asks for another pass.
 */
function waitForSpace(pass: Pass, row: Assignment, to: string): WaitReason | null {
  if (pass.reports.freeBytes?.get(to) === null && (row.sizeBytes ?? 0) > 0) return unheard(pass);
  const lack = lackOfSpace(pass, row, to);
  if (lack === null) return null;
  // While other copies are in flight, do not report a lack of space: their bytes on the disk count twice
  // until those copies end.
  if (pass.bytesComingTo(to) === 0)
    pass.wait(
      row,
      'no_space',
      `${lack}: free some, or send the copies elsewhere with evenkeel broker cordon ${to}`,
    );
  pass.wakeAt(pass.nowMs + pass.policy.passIntervalMs);
  return 'no_space';
}

function hasSlot(pass: Pass, { resource, isDurable, copied, from }: QueuedMove, to: string): boolean {
  return hasOwnPace({ durable: isDurable }, pass.cluster.facts)
    ? pass.ephemeralSlots.allows(resource, { copied, from, to })
    : pass.slots.allows({ copied, from, to }, pass.policy);
}

/** Whether the destination has stopped taking such a move since the layout was made. */
function isClosedTo({ role, adds }: QueuedMove, broker: Broker | undefined): boolean {
  return (adds && whyNoNewCopies(broker) !== null) || (role === 'leader' && whyLeadsNothing(broker) !== null);
}

/**
 * Returns the reason `unheard`, and asks for another pass, because no row changes when a broker is heard
 * again.
 */
function unheard(pass: Pass): WaitReason {
  pass.wakeAt(pass.nowMs + pass.policy.passIntervalMs);
  return 'unheard';
}
