import { MAX_FAILURES, type Aim, type Assignment } from './assignment.ts';
import { hasFailed, holdersOf } from './copy-facts.ts';
import { inSyncOnPromotion } from './lapsed.ts';
import { isServing, type Broker } from '../broker/broker.ts';
import type { Policy } from '../policy.ts';
import type { MoveSlots } from '../layout/slots.ts';
import type { DecidedAssignment, DecidedStep } from './step.ts';

/** The state that a write is checked against, right before it is applied. */
export interface WriteContext {
  /** Returns the row of a broker, if there is one. */
  readonly broker: (id: string) => Broker | undefined;
  /** Returns the number of copies on a broker. Moves in flight count as finished. */
  readonly copies: (broker: string) => number;
  /**
   * The slots of the moves in flight. It is `null` if the shard's resource has a pace of its own, which only
   * the planner enforces.
   */
  readonly slots: MoveSlots | null;
  readonly policy: Policy;
  readonly durable: boolean;
  /** The destination's incarnation when the move in flight was staged; `null` if there is no move. */
  readonly stagedIncarnation: number | null;
}

/** Why a write was refused. */
export interface WriteRefusal {
  /**
   * `stale`: the shard or a broker has changed since the decision. `refused`: such a write is never allowed.
   */
  readonly code: 'stale' | 'refused' | 'limit_exceeded';
  readonly detail: string;
}

/**
 * Returns why a planned step must not be written, or `null` if it may be. This check never changes a step: it
 * is written as it is or not at all.
 */
export function refusalOf(
  current: Assignment | undefined,
  step: DecidedStep,
  context: WriteContext,
): WriteRefusal | null {
  const generation = current?.generation ?? 0;
  if (step.expect !== generation) {
    return stale(`${step.shard} is at generation ${generation}, the step was decided for ${step.expect}`);
  }
  const shape = shapeProblem(step.next) ?? illegalChange(current, step, context);
  if (shape !== null) return { code: 'refused', detail: `${step.shard}: ${shape}` };
  return (
    unmetRequirement(current, step, context) ??
    losesHolder(current, step, context) ??
    choosesFailedCopy(current, step) ??
    unfitCutOver(current, step, context) ??
    overCap(current, step, context) ??
    noSlot(current, step, context)
  );
}

/** Returns the first inconsistency within a row, or `null`. */
export function shapeProblem(row: DecidedAssignment & Pick<Assignment, 'home'>): string | null {
  const copies = new Set(row.replicas);
  if (copies.size !== row.replicas.length) return 'a broker holds two copies';
  if (!copies.has(row.leader)) return `leader ${row.leader} holds no copy`;
  if (row.home !== undefined && !copies.has(row.home)) return `its home ${row.home} holds no copy`;
  if (hasTwice(row.inSync)) return 'a broker is in sync twice';
  const stray = row.inSync.find((broker) => !copies.has(broker));
  if (stray !== undefined) return `${stray} is in sync but holds no copy`;
  const failures = row.failures ?? [];
  if (failures.length > MAX_FAILURES) {
    return `it has ${failures.length} failures, and at most ${MAX_FAILURES} are kept`;
  }
  if (hasTwice(failures.map(({ to }) => to))) return 'a destination is listed twice among the failures';
  if (row.move === null) return row.state === 'draining' ? 'it is fenced without a move' : null;
  return malformedMove(row, row.move, copies);
}

/** Returns the first inconsistency within an aim, or `null`. */
export function malformedAim({ leader, replicas }: Aim): string | null {
  if (hasTwice(replicas)) return 'its aim gives a broker two copies';
  return replicas.includes(leader) ? null : `its aim gives the leader ${leader} no copy`;
}

function hasTwice(ids: readonly string[]): boolean {
  // A shard usually has few copies, and for those a search is faster than building a set.
  if (ids.length > 8) return new Set(ids).size !== ids.length;
  return ids.some((id, i) => ids.indexOf(id) !== i);
}

function malformedMove(
  row: DecidedAssignment,
  move: NonNullable<DecidedAssignment['move']>,
  copies: ReadonlySet<string>,
): string | null {
  if (!copies.has(move.to)) return `destination ${move.to} holds no copy`;
  if (move.from === move.to) return `the move goes from ${move.to} to itself`;
  if (move.from !== null && !copies.has(move.from)) return `${move.from} holds no copy to move`;
  if (move.drops !== null && !copies.has(move.drops)) return `${move.drops} holds no copy to drop`;
  if (move.drops === move.to) return `the move drops its own destination ${move.to}`;
  if ((move.role === 'follower') !== (move.step === 'joining')) {
    return `a ${move.role} move cannot be at step ${move.step}`;
  }
  if (move.role === 'leader' && move.from !== row.leader) {
    return `a leader move goes from the leader ${row.leader}, not from ${String(move.from)}`;
  }
  if (move.role === 'follower' && (move.to === row.leader || move.drops === row.leader)) {
    return 'a follower move names the leader';
  }
  if ((move.step === 'fenced') !== (row.state === 'draining')) {
    return `state ${row.state} does not fit step ${move.step}`;
  }
  return null;
}

/** Returns why no write may change the row like this, or `null`. */
function illegalChange(
  current: Assignment | undefined,
  step: DecidedStep,
  { durable }: WriteContext,
): string | null {
  const { next } = step;
  if (current === undefined) return next.inSync.includes(next.leader) ? null : 'a new leader is not in sync';
  if (step.opensEpoch && !next.inSync.includes(next.leader)) return `leader ${next.leader} is not in sync`;
  if (!step.opensEpoch) {
    if (next.leader !== current.leader) return 'the leader changes without a new epoch';
    if ((next.state === 'draining') !== (current.state === 'draining')) {
      return 'the fence changes without a new epoch';
    }
  }
  if (
    current.move &&
    next.move &&
    (current.move.to !== next.move.to || current.move.role !== next.move.role) &&
    !replacesMove(current, step)
  ) {
    return `a move to ${current.move.to} is in flight`;
  }
  if (!durable) return null;
  if (current.inSync.length > 0 && next.inSync.length === 0) {
    return `it removes ${current.inSync.join(', ')}, the only complete copy`;
  }
  // Only the shard's leader knows which copies are in sync, so a planned step adds none but eligible copies, in a promotion.
  const promotes = step.opensEpoch && holdersOf(current).includes(next.leader);
  const known = promotes ? inSyncOnPromotion(current, next.leader) : current.inSync;
  const raised = next.inSync.find((broker) => !known.includes(broker));
  return raised === undefined ? null : `${raised} is declared in sync, which only the leader can report`;
}

/** Whether the step replaces the move in flight by a move to another broker. Only an operator may do that. */
function replacesMove({ move }: Assignment, { step, next }: DecidedStep): boolean {
  const starts = step === 'stage' || step === 'join';
  return starts && move !== null && next.move?.reason === 'operator' && next.move.to !== move.to;
}

/**
 * Refuses a step that names a new broker without a condition on that broker, or whose conditions no longer
 * hold.
 */
function unmetRequirement(
  current: Assignment | undefined,
  step: DecidedStep,
  { broker }: WriteContext,
): WriteRefusal | null {
  const isDeclared = (id: string): boolean => step.requires.some((need) => need.broker === id);
  const undeclared = newlyNamed(current, step.next).find((id) => !isDeclared(id));
  if (undeclared !== undefined) {
    return { code: 'refused', detail: `${step.shard}: newly named ${undeclared} carries no condition` };
  }
  for (const need of step.requires) {
    const row = broker(need.broker);
    if (row === undefined) return stale(`${step.shard}: ${need.broker} is not registered`);
    if (row.incarnation !== need.incarnation) {
      return stale(
        `${step.shard}: ${need.broker} is at incarnation ${row.incarnation}, decided for ${need.incarnation}`,
      );
    }
    const fit = row.lifecycle === 'live' || (need.allowDraining && row.lifecycle === 'draining');
    if (!fit) return stale(`${step.shard}: ${need.broker} is ${row.lifecycle}`);
  }
  return null;
}

/**
 * Refuses a step that removes a copy from the replicas or the in-sync set, unless an in-sync copy remains on
 * a serving broker. Otherwise the removed copy might be the last copy of some record.
 */
function losesHolder(
  current: Assignment | undefined,
  { shard, next }: DecidedStep,
  { broker, durable }: WriteContext,
): WriteRefusal | null {
  if (current === undefined || !durable) return null;
  const leaves =
    current.replicas.find((id) => !next.replicas.includes(id)) ??
    current.inSync.find((id) => !next.inSync.includes(id));
  if (leaves === undefined) return null;
  if (next.inSync.some((id) => isServing(broker(id)))) return null;
  return stale(`${shard}: without ${leaves} no in-sync copy is on a serving broker`);
}

/** Refuses a step that gives the leadership to a failed copy, or starts a move to one. */
function choosesFailedCopy(
  current: Assignment | undefined,
  { shard, next }: DecidedStep,
): WriteRefusal | null {
  if (current?.failedCopies === undefined) return null;
  const failed = newlyNamed(current, next).find((id) => hasFailed(current, id));
  return failed === undefined ? null : stale(`${shard}: the copy on ${failed} has failed`);
}

function newlyNamed(current: Assignment | undefined, next: DecidedAssignment): string[] {
  const named = next.replicas.filter((id) => current?.replicas.includes(id) !== true);
  if (next.leader !== current?.leader) named.push(next.leader);
  if (next.move !== null && next.move.to !== current?.move?.to) named.push(next.move.to);
  return named;
}

/**
 * Refuses to finish a move unless the destination is in sync. For a cut-over, the destination must also still
 * be the process that the move was staged for.
 */
function unfitCutOver(
  current: Assignment | undefined,
  step: DecidedStep,
  { broker, stagedIncarnation }: WriteContext,
): WriteRefusal | null {
  if (step.step !== 'cutOver' && step.step !== 'seat') return null;
  const move = current?.move;
  if (current === undefined || !move) {
    return { code: 'refused', detail: `${step.shard} has no move to finish` };
  }
  const { to } = move;
  if (!current.inSync.includes(to)) return stale(`${step.shard}: ${to} is not in sync`);
  if (step.step === 'seat') return null;
  const row = broker(to);
  if (row?.lifecycle !== 'live')
    return stale(`${step.shard}: ${to} is ${row?.lifecycle ?? 'not registered'}`);
  if (row.incarnation !== stagedIncarnation) {
    return stale(`${step.shard}: ${to} has registered again since the move was staged`);
  }
  return null;
}

function overCap(
  current: Assignment | undefined,
  step: DecidedStep,
  { broker, copies }: WriteContext,
): WriteRefusal | null {
  for (const id of step.next.replicas) {
    if (current?.replicas.includes(id) === true) continue;
    const cap = broker(id)?.maxShards ?? null;
    if (cap !== null && copies(id) >= cap) {
      return { code: 'limit_exceeded', detail: `${step.shard}: ${id} is at maxShards ${cap}` };
    }
  }
  return null;
}

function noSlot(
  current: Assignment | undefined,
  step: DecidedStep,
  { slots, policy }: WriteContext,
): WriteRefusal | null {
  const { move } = step.next;
  const replaced = current?.move;
  if (slots === null || move === null || replaced?.to === move.to) return null;
  const reason = (replaced ? slots.without(replaced) : slots).refusal(move, policy);
  return reason === null ? null : { code: 'limit_exceeded', detail: `${step.shard}: ${reason}` };
}

function stale(detail: string): WriteRefusal {
  return { code: 'stale', detail };
}
