import { splitShard, type Move, type Assignment } from '../../../../placement/model/index.ts';
import type { AssignmentRow, ClusterState, Decision, ResourceRow } from '../../../state/index.ts';
import { OLD_LIMITS, type OldCommands, type OldStep } from '../commands.ts';
import { isWellFormed, keepsDrained, SERVED } from './row.ts';

/** The steps that continue a move. They keep the decision that started the move. */
const LATER_STEPS: ReadonlySet<string> = new Set(['fence', 'cutOver', 'seat', 'drop', 'abandon']);

export function placement(state: ClusterState, { rows }: OldCommands['placement']): void {
  for (const step of rows) {
    const current = state.assignments.get(step.shard);
    if (mayWrite(state, current, step)) write(state, current, step);
  }
}

/** Returns the resource that has this shard. */
export function resourceOf<Row extends Pick<ResourceRow, 'shards'>>(
  resources: ReadonlyMap<string, Row>,
  shard: string,
): Row | undefined {
  const { resource, number } = splitShard(shard);
  const row = resources.get(resource);
  return /\/(0|[1-9]\d*)$/.test(shard) && number < (row?.shards ?? 0) ? row : undefined;
}

function mayWrite(state: ClusterState, current: AssignmentRow | undefined, step: OldStep): boolean {
  const resource = resourceOf(state.resources, step.shard);
  if (resource?.createdRevision !== step.resourceRevision) return false;
  if (step.expect !== (current?.generation ?? 0)) return false;
  const { move } = step.next;
  return (
    isWellFormed(step.next) &&
    isLegalChange(current, step, resource.durable) &&
    meetsRequirements(state, current, step) &&
    canFinish(state, current, step) &&
    fitsCaps(state, current, step) &&
    (move === null || Boolean(current?.move) || hasSlot(state, move))
  );
}

function isLegalChange(
  current: Assignment | undefined,
  { next, opensEpoch }: OldStep,
  durable: boolean,
): boolean {
  if ((current === undefined || opensEpoch) && !next.inSync.includes(next.leader)) return false;
  if (current === undefined) return true;
  const changesFence = (next.state === 'draining') !== (current.state === 'draining');
  if (!opensEpoch && (next.leader !== current.leader || changesFence)) return false;
  const { move } = current;
  if (move && next.move && (move.to !== next.move.to || move.role !== next.move.role)) return false;
  if (!durable) return true;
  if (current.inSync.length > 0 && next.inSync.length === 0) return false;
  return next.inSync.every((id) => current.inSync.includes(id));
}

function meetsRequirements(state: ClusterState, current: Assignment | undefined, step: OldStep): boolean {
  const { next, requires } = step;
  const named = addedCopies(current, step);
  if (next.leader !== current?.leader) named.push(next.leader);
  if (next.move !== null && next.move.to !== current?.move?.to) named.push(next.move.to);
  if (!named.every((id) => requires.some(({ broker }) => broker === id))) return false;
  return requires.every(({ broker, incarnation, allowDraining }) => {
    const row = state.brokers.get(broker);
    if (row?.incarnation !== incarnation) return false;
    return row.lifecycle === 'live' || (allowDraining && row.lifecycle === 'draining');
  });
}

function canFinish(state: ClusterState, current: AssignmentRow | undefined, { step }: OldStep): boolean {
  if (step !== 'cutOver' && step !== 'seat') return true;
  if (!current?.move || !current.inSync.includes(current.move.to)) return false;
  if (step === 'seat') return true;
  const destination = state.brokers.get(current.move.to);
  return destination?.lifecycle === 'live' && destination.incarnation === current.stagedIncarnation;
}

function fitsCaps(state: ClusterState, current: Assignment | undefined, step: OldStep): boolean {
  return addedCopies(current, step).every(
    (id) => (state.copies.get(id) ?? 0) < (state.brokers.get(id)?.maxShards ?? Infinity),
  );
}

function addedCopies(current: Assignment | undefined, { next }: OldStep): string[] {
  return next.replicas.filter((id) => current?.replicas.includes(id) !== true);
}

function hasSlot({ moving, policy }: ClusterState, move: Move): boolean {
  const alike = [...moving.values()].flatMap((row) => (row.move?.copied === move.copied ? row.move : []));
  if (!move.copied) return alike.length < policy.maxConcurrentHandovers;
  const isFree = (id: string | null): boolean =>
    id === null ||
    alike.filter(({ from, to }) => from === id || to === id).length < (policy.maxMovesPerBroker ?? Infinity);
  return alike.length < policy.maxConcurrentMoves && isFree(move.from) && isFree(move.to);
}

function write(state: ClusterState, current: AssignmentRow | undefined, step: OldStep): void {
  const generation = (current?.generation ?? state.maxGeneration) + 1;
  const epoch = current === undefined || step.opensEpoch ? generation : current.epoch;
  const next = { ...step.next, shard: step.shard, generation, epoch };
  state.putAssignment({
    ...next,
    drained: current?.drained === true && keepsDrained(current, next),
    stagedIncarnation: stagedIncarnation(state, current, next),
    served: SERVED,
    decision: LATER_STEPS.has(step.step) ? (current?.decision ?? null) : decisionOf(state, step),
  });
}

function stagedIncarnation(
  state: ClusterState,
  current: AssignmentRow | undefined,
  { move }: Assignment,
): number | null {
  if (move === null) return null;
  if (current?.move?.to === move.to) return current.stagedIncarnation;
  return state.brokers.get(move.to)?.incarnation ?? null;
}

function decisionOf(state: ClusterState, { step, reason, rule, detail }: OldStep): Decision {
  // The cut never leaves half of a surrogate pair.
  const cut = detail.slice(0, OLD_LIMITS.detailChars).replace(/[\ud800-\udbff]$/, '');
  return { step, reason, rule, detail: cut, revision: state.appliedIndex };
}
