import {
  BY_HAND,
  findHolder,
  hasFailed,
  scopeFinder,
  whyNoNewCopies,
  withAim,
  zonesOf,
  type Assignment,
  type Move,
  type MoveRole,
  type PlacementSnapshot,
  type Reports,
  type Scope,
  type Step,
} from '../model/index.ts';
import { abandon } from './abandon.ts';
import { Cluster } from './cluster.ts';
import { whyCutOff } from './links.ts';
import { including, startMove } from './moves.ts';
import { byRule, Pass } from './pass.ts';
import { leasedUntilMs } from './promote.ts';
import { dropAtCutOver } from './replica-to-remove.ts';
import { lackOfSpace } from './space.ts';

/** A move that an operator asks for. */
export interface MoveRequest {
  readonly shard: string;
  readonly role: MoveRole;
  /**
   * For a follower move, the broker whose copy leaves. It is `null` if no copy leaves, or for a leader move.
   */
  readonly from: string | null;
  readonly to: string;
  /**
   * Whether this move replaces a move in flight. By default the request is refused while a move is in flight.
   */
  readonly replace?: boolean;
}

/**
 * The answer to an operator's request: either the step to write, with the zones that the shard spans before
 * and after, or the reason for refusing.
 */
export type OperatorAnswer =
  | { readonly step: Step; readonly zonesBefore: number; readonly zonesAfter: number }
  | { readonly refused: string };

/**
 * Decides an operator's move. It refuses a move that the planner would not make, but it works while placement
 * is paused. The shard loses its aim, and the next layout starts from where the move ends.
 */
export function operatorMove(
  snapshot: PlacementSnapshot,
  reports: Reports,
  request: MoveRequest,
): OperatorAnswer {
  const { shard, to } = request;
  const cluster = new Cluster(snapshot);
  const pass = new Pass(cluster, snapshot.nowMs, reports);
  if (!cluster.hasShard(shard)) return { refused: `no shard named ${shard}` };
  const unknown = [to, request.from ?? to].find((id) => !cluster.brokers.has(id));
  if (unknown !== undefined) return { refused: `no broker named ${unknown}` };
  const row = cluster.assignments.get(shard);
  if (row === undefined) return { refused: `${shard}: it is not placed yet` };
  return request.replace === true && row.move !== null
    ? replace(pass, row, row.move, request)
    : start(pass, row, request);
}

/**
 * Cancels a move and starts another move in one write, so that no third move can take the slot in between.
 */
function replace(pass: Pass, row: Assignment, move: Move, request: MoveRequest): OperatorAnswer {
  const { cluster, nowMs, reports } = pass;
  if (move.to === request.to) return { refused: `${row.shard}: its move already goes to ${move.to}` };
  const cancelled = cancel(pass, row, move);
  if ('refused' in cancelled) return cancelled;
  const between = pass.written.get(row.shard) ?? row;
  cluster.setAssignment(row.shard, between);
  const started = start(new Pass(cluster, nowMs, reports), between, request);
  if ('refused' in started) return started;
  const { expect, opensEpoch, requires } = cancelled.step;
  return {
    ...started,
    step: { ...started.step, expect, opensEpoch, requires: [...requires, ...started.step.requires] },
  };
}

function start(pass: Pass, row: Assignment, request: MoveRequest): OperatorAnswer {
  const { cluster } = pass;
  const { shard, role, to } = request;
  const from = role === 'leader' ? row.leader : request.from;
  const copied = cluster.resourceOf(shard).durable && !row.inSync.includes(to);
  const noSlot = cluster.hasOwnPace(shard) ? null : pass.slots.refusal({ copied, from, to }, pass.policy);
  const refused = moveRefusal(pass, row, request) ?? noSlot;
  if (refused !== null) return { refused: `${shard}: ${refused}` };
  const drops = role === 'leader' ? dropAtCutOver(pass, withAim(row, undefined), { to, drops: null }) : from;
  const cut = whyCutOff(pass, row, { role, to, drops, reason: 'operator' });
  if (cut !== null) return { refused: `${shard}: ${cut}` };
  const kept = including(row.replicas, to).filter((id) => id !== drops);
  const zonesBefore = zonesOf(row.replicas, cluster.brokers);
  const zonesAfter = zonesOf(kept, cluster.brokers);
  const detail = `an operator moves it to ${to}; it spans ${zonesBefore} zones before and ${zonesAfter} after`;
  const step = startMove(
    pass,
    row,
    { role, from, to, drops, copied, reason: 'operator' },
    byRule(BY_HAND, detail),
  );
  return { step, zonesBefore, zonesAfter };
}

function moveRefusal(pass: Pass, row: Assignment, { role, from, to }: MoveRequest): string | null {
  const { cluster } = pass;
  const { leader, replicas, move } = row;
  const hasCopy = replicas.includes(to);
  if (move !== null) return `a ${move.role} move to ${move.to} is in flight: cancel or replace it`;
  if (row.parked !== undefined) return 'it is parked: resume it first';
  if (!cluster.leaderServes(row)) return `its leader ${leader} (${pass.lifecycle(leader)}) does not serve it`;
  const failed = [leader, to].find((id) => hasFailed(row, id));
  if (failed !== undefined) return `${failed} reports its copy as failed`;
  if (!pass.isLive(to)) return `${to} is ${pass.lifecycle(to)}, not live`;
  const bar = whyNoNewCopies(cluster.brokers.get(to));
  if (bar !== null) return `${to} takes nothing new (${bar}): choose another broker`;
  if (!hasCopy && !pass.hasCapacity(to)) return `${to} is at maxShards ${cluster.brokers.get(to)?.maxShards}`;
  const lack = hasCopy ? null : lackOfSpace(pass, row, to);
  if (lack !== null) return lack;
  const broken = pass.brokenConstraint(row, to);
  if (broken !== null) return `${to} ${broken}, against the resource's constraints`;
  if (role === 'leader') {
    if (leader === to) return `${to} already leads it`;
    return hasCopy && !row.inSync.includes(to) ? `${to} has a copy that is not in sync` : null;
  }
  if (hasCopy) return `${to} already has a copy`;
  if (from === leader) return `${from} leads it: move the leadership instead`;
  if (from !== null) return replicas.includes(from) ? null : `${from} has no copy`;
  const factor = cluster.resourceOf(row.shard).replicationFactor;
  return replicas.length < factor ? null : `it has all ${factor} copies: name the one to remove`;
}

/**
 * Decides an operator's cancellation. Before the fence, the destination's new copy is dropped. After the
 * fence, the old leader serves again at a new epoch.
 */
export function operatorCancel(snapshot: PlacementSnapshot, reports: Reports, shard: string): OperatorAnswer {
  const cluster = new Cluster(snapshot);
  const pass = new Pass(cluster, snapshot.nowMs, reports);
  if (!cluster.hasShard(shard)) return { refused: `no shard named ${shard}` };
  const row = cluster.assignments.get(shard);
  if (!row?.move) return { refused: `${shard} has no move in flight, so there is nothing to cancel` };
  return cancel(pass, row, row.move);
}

/** The steps that cancel some moves, and the moves that cannot be cancelled now. */
export interface Cancellations {
  readonly steps: readonly Step[];
  readonly refused: readonly { readonly shard: string; readonly detail: string }[];
}

/** Decides the cancellation of every move in flight within a scope, each as `operatorCancel` does. */
export function operatorCancelAll(
  snapshot: PlacementSnapshot,
  reports: Reports,
  scope: Scope,
): Cancellations {
  const assignments = snapshot.assignments.filter(({ move }) => move !== null);
  const pass = new Pass(new Cluster({ ...snapshot, assignments }), snapshot.nowMs, reports);
  const covering = scopeFinder([scope]);
  const refused = pass.cluster.moving.flatMap((row) => {
    const { shard, move } = row;
    // Hand-overs from a stopping broker are not cancelled, because its shards would be left unserved.
    if (move === null || move.reason === 'shutdown' || covering(shard, move) === undefined) return [];
    const answer = cancel(pass, row, move);
    return 'refused' in answer ? [{ shard, detail: answer.refused }] : [];
  });
  return { steps: pass.steps, refused };
}

function cancel(pass: Pass, row: Assignment, move: Move): OperatorAnswer {
  const { cluster } = pass;
  const { shard, leader } = row;
  const fenced = `${shard} is fenced and ${leader}, which led it,`;
  if (move.step === 'fenced' && !cluster.leaderServes(row)) {
    return { refused: `${fenced} is ${pass.lifecycle(leader)}: no broker could serve it` };
  }
  if (move.step === 'fenced' && !pass.isHeard(leader)) {
    const advice = `wait until it is heard again; if it is declared down, ${move.to} leads once it is in sync`;
    return { refused: `${fenced} was not heard within its lease: ${advice}` };
  }
  const step = abandon(pass, row, move, {
    rule: BY_HAND,
    detail: 'an operator cancelled the move',
    failedAt: null,
  });
  const zonesBefore = zonesOf(row.replicas, cluster.brokers);
  return { step, zonesBefore, zonesAfter: zonesOf(step.next.replicas, cluster.brokers) };
}

/**
 * Whether an operator may abandon a shard's log. Allowed only if no broker can serve it: no in-sync copy is
 * on a serving broker, and the last leader's lease is over.
 *
 * @returns The reason for refusing, or `null` if it is allowed.
 */
export function abandonRefusal(snapshot: PlacementSnapshot, reports: Reports, shard: string): string | null {
  const pass = new Pass(new Cluster(snapshot), snapshot.nowMs, reports);
  if (!pass.cluster.hasShard(shard)) return `no shard named ${shard}`;
  const row = pass.cluster.assignments.get(shard);
  if (row === undefined) return `${shard} was never placed`;
  // A leader that never opened the shard has no log.
  if (reports.unconfirmed.get(shard) === 'never') return null;
  const holder = findHolder(row, (id) => pass.serves(id));
  if (holder !== undefined)
    return `${shard}: ${holder} (${pass.lifecycle(holder)}) has all records. If it has just died, try again in a few seconds`;
  const until = Math.max(
    leasedUntilMs(reports, row, row.leader),
    reports.awaitedUntilMs?.get(row.leader) ?? 0,
  );
  if (until <= pass.nowMs) return null;
  return `${shard}: ${row.leader} may serve on its lease for another ${Math.ceil((until - pass.nowMs) / 1_000)} s: try again then`;
}
