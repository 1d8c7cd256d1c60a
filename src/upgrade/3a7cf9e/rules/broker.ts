import type { AssignmentRow, ClusterState } from '../../../state/index.ts';
import { OLD_LIMITS, type OldCommands } from '../commands.ts';
import { isServing, rewrite } from './row.ts';

export function registerBroker(state: ClusterState, { broker }: OldCommands['registerBroker']): void {
  const { id } = broker;
  const before = state.brokers.get(id);
  if (before === undefined && state.brokers.size >= OLD_LIMITS.brokers) return;
  const incarnation = (before?.incarnation ?? state.header.incarnationFloor) + 1;
  const drain = before?.drain ?? false;
  state.putBroker({
    ...broker,
    starts: null,
    lifecycle: drain ? 'draining' : 'live',
    drain,
    incarnation,
    registeredAtMs: state.timeMs,
    downSinceMs: null,
    imported: false,
  });
  state.noteRegistration(state.timeMs);
  if (before === undefined) return;
  const keepsCopies = before.imported || (before.storeId !== null && before.storeId === broker.storeId);
  for (const row of rowsOn(state, id)) {
    const { move } = row;
    if (keepsCopies && row.leader === id) {
      const unfenced = move?.step === 'fenced' ? { ...move, step: 'staged' as const } : move;
      rewrite(state, row, { state: 'assigning', move: unfenced, drained: false }, true);
      continue;
    }
    const isRestaged = move?.to === id && (move.step !== 'fenced' || before.imported);
    rewrite(state, row, {
      inSync: keepsCopies ? row.inSync : row.inSync.filter((each) => each !== id),
      stagedIncarnation: isRestaged ? incarnation : row.stagedIncarnation,
      drained: false,
    });
  }
}

export function setLifecycle(state: ClusterState, command: OldCommands['setLifecycle']): void {
  const { broker, lifecycle } = command;
  const before = state.brokers.get(broker);
  if (before?.incarnation !== command.incarnation) return;
  if (before.lifecycle === lifecycle || before.lifecycle === 'left') return;
  const downSinceMs = before.downSinceMs ?? Math.min(command.silentSinceMs, state.timeMs);
  state.putBroker({ ...before, lifecycle, downSinceMs });
  for (const row of rowsOn(state, broker)) {
    const inSync = row.inSync.filter((id) => id !== broker);
    if (inSync.length < row.inSync.length && inSync.length > 0) rewrite(state, row, { inSync });
  }
}

export function setDrain(state: ClusterState, { broker, drain }: OldCommands['setDrain']): void {
  const row = state.brokers.get(broker);
  if (row === undefined) return;
  const serving = drain ? 'draining' : 'live';
  const lifecycle = isServing(state, broker) ? serving : row.lifecycle;
  if (row.drain !== drain || row.lifecycle !== lifecycle) state.putBroker({ ...row, drain, lifecycle });
}

export function removeBroker(state: ClusterState, { broker }: OldCommands['removeBroker']): void {
  if (!state.copies.has(broker)) state.deleteBroker(broker);
}

export function report(state: ClusterState, command: OldCommands['report']): void {
  for (const reported of command.shards) {
    const row = ledRow(state, command, reported);
    if (row === undefined) continue;
    const named = new Set(reported.inSync ?? row.inSync).add(command.broker);
    const inSync = row.replicas.filter((id) => named.has(id));
    if (inSync.length < named.size) continue;
    const { move } = row;
    const hasDestination = move !== null && inSync.includes(move.to);
    if (reported.drained && (row.state !== 'draining' || !hasDestination)) continue;
    const drained = row.drained || reported.drained;
    if (inSync.length === row.inSync.length && inSync.every((id) => row.inSync.includes(id))) {
      if (drained !== row.drained) state.putAssignment({ ...row, drained });
      continue;
    }
    const hasArrived = hasDestination && !row.inSync.includes(move.to);
    rewrite(state, row, {
      inSync,
      move: hasArrived ? { ...move, progressAtMs: state.timeMs } : move,
      drained,
    });
  }
}

export function confirm(state: ClusterState, command: OldCommands['confirm']): void {
  for (const confirmed of command.shards) {
    const row = ledRow(state, command, confirmed);
    if (row?.state === 'assigning') rewrite(state, row, { state: 'active' });
  }
}

/** Returns the row if this process of the broker leads it, at this generation. */
function ledRow(
  state: ClusterState,
  { broker, incarnation }: { readonly broker: string; readonly incarnation: number },
  { shard, generation }: { readonly shard: string; readonly generation: number },
): AssignmentRow | undefined {
  const sender = state.brokers.get(broker);
  if (sender?.incarnation !== incarnation || sender.imported || !isServing(state, broker)) return undefined;
  const row = state.assignments.get(shard);
  const leads = row?.leader === broker && row.generation === generation && row.inSync.includes(broker);
  return leads ? row : undefined;
}

function rowsOn(state: ClusterState, broker: string): AssignmentRow[] {
  return [...state.shardsOn(broker)].flatMap((shard) => state.assignments.get(shard) ?? []);
}
