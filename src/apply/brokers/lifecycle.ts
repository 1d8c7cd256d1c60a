import {
  changeAfterReopening,
  changeAfterSilence,
  countDown,
  dampingAfterCrash,
  dampingOnReturn,
  hasFeature,
  hasWorkerLabel,
  isServing,
  MAX_COUNTER,
  mayRevive,
  modesOf,
  overridesOver,
  policyOfLog,
  releaseOf,
  withCopyAddress,
  withDrain,
  withoutCondition,
  withoutCopy,
  type Broker,
} from '../../../placement/model/index.ts';
import {
  evictionProblem,
  firstOf,
  MAX_BROKERS,
  MAX_STORE_ID_BYTES,
  type CommandOf,
} from '../../command/index.ts';
import {
  countBytes,
  storeOf,
  type AssignmentRow,
  type BrokerRow,
  type ClusterState,
} from '../../state/index.ts';
import { growthProblem } from '../growth.ts';
import { done, MAX_LISTED, refuse, type Outcome, type Sliced } from '../outcome.ts';
import { resourceOf } from '../resource.ts';
import { rewrite, rowsOn, servedBefore, servingIn, type RowPatch } from '../row.ts';
import { noneNamed } from '../../errors.ts';
import { changeStore } from './stranded.ts';
import { isUntried } from './verdicts.ts';

/** Registers a broker as a new incarnation (`docs/spec/protocol.md`). */
export function* registerBroker(
  state: ClusterState,
  { broker, lineage, silentSinceMs, follows, trials }: CommandOf<'registerBroker'>,
): Sliced<Outcome> {
  const before = state.brokers.get(broker.id);
  const barred = evictionProblem(before, state.timeMs);
  if (barred !== null) return refuse(barred.code, barred.message);
  if (before === undefined && state.brokers.size >= MAX_BROKERS) {
    return refuse(
      'limit_exceeded',
      `the cluster has ${MAX_BROKERS} brokers, its limit: remove brokers that are gone with \`evenkeel broker remove --down\`, then register again`,
    );
  }
  const incarnation = (before?.incarnation ?? state.header.incarnationFloor) + 1;
  if (incarnation > MAX_COUNTER) {
    return refuse(
      'limit_exceeded',
      `broker ${broker.id}: its incarnation would exceed ${MAX_COUNTER}: move the cluster to a new one by export and import`,
    );
  }
  const longer = before?.imported === true ? 0 : settingsBytes(broker) - settingsBytes(before);
  const full = growthProblem(state, `broker ${broker.id}`, longer);
  if (full !== null) return full;
  const drain = before?.drain ?? false;
  const store = storeOf(before, broker);
  const keptBefore = store === 'other' ? undefined : before?.kept;
  const kept = hasFeature(state, 'strandedStores')
    ? changeStore(state, before, broker, store === 'same')
    : keptBefore;
  const row: Omit<BrokerRow, 'revision'> = {
    ...broker,
    ...(before && overridesOver(before, broker)),
    ...modesOnRegistration(state, broker, follows),
    ...(hasFeature(state, 'failingWorkers') && earlierLease(before, silentSinceMs)),
    ...(kept !== undefined && { kept }),
    ...(trials === true && isUntried(state, broker) && { untried: true }),
    ...(hasFeature(state, 'containment') &&
      before &&
      releaseOf(before) !== releaseOf(broker) && { redeployed: true }),
    ...(store === 'went_back' ? { storeId: null, starts: null } : {}),
    lifecycle: drain ? 'draining' : 'live',
    drain,
    incarnation,
    registeredAtMs: state.timeMs,
    downSinceMs: null,
    imported: false,
  };
  state.putBroker(row);
  state.noteRegistration(state.timeMs);
  if (lineage !== undefined && state.origin.lineage === undefined) state.noteOrigin({ lineage });
  if (before !== undefined) {
    if ((before.imported && before.storeId === null) || store === 'same') {
      yield* keepCopies(state, broker.id, { incarnation, first: before.imported });
    } else yield* dropCopies(state, broker.id, incarnation);
  }
  return done({ incarnation, lifecycle: row.lifecycle });
}

/**
 * Returns the modes that a broker has after it registers. Maintenance and cordons outlast a process. A
 * worker's damping is decided again, from how the previous process ended.
 */
function modesOnRegistration(
  state: ClusterState,
  { id, labels }: CommandOf<'registerBroker'>['broker'],
  follows: string | undefined,
): Partial<Broker> {
  const { brokers, timeMs, policy } = state;
  const before = brokers.get(id);
  if (!hasFeature(state, 'failingWorkers') || !hasWorkerLabel(labels))
    return before ? { ...modesOf(before), ...dampingOnReturn(before, timeMs, policyOfLog(policy)) } : {};
  const { damping: _damping, downsAtMs: _downs, ...modes } = before ? modesOf(before) : {};
  const crashed = follows === undefined ? undefined : brokers.get(follows);
  return { ...modes, ...(crashed && dampingAfterCrash(crashed, timeMs, policy)) };
}

/**
 * Returns when an earlier process of the broker was last heard, which bounds that process's lease. A process
 * that stops ends only its own lease, not that of the one which it replaced.
 */
function earlierLease(
  before: BrokerRow | undefined,
  silentSinceMs: number | undefined,
): Pick<BrokerRow, 'earlierHeardAtMs'> {
  if (before === undefined) return { earlierHeardAtMs: 0 };
  if (before.imported) return {};
  const { downSinceMs, earlierHeardAtMs = before.registeredAtMs } = before;
  if (before.shutdown === 'stopped' || before.leaseOver === true) return { earlierHeardAtMs };
  const heardAtMs = isServing(before) ? silentSinceMs : (downSinceMs ?? undefined);
  return heardAtMs === undefined ? {} : { earlierHeardAtMs: Math.max(heardAtMs, earlierHeardAtMs) };
}

/**
 * Returns the size of the settings that a registration can change. A broker whose settings do not grow can
 * register even if the state is full.
 */
function settingsBytes(broker: Settings | undefined): number {
  if (broker === undefined) return 0;
  const { addresses, labels, zone, storeId } = { ...broker, ...broker.registered };
  return countBytes([addresses, labels, zone, storeId]) + (storeId === null ? MAX_STORE_ID_BYTES : 0);
}

type Settings = Pick<BrokerRow, 'addresses' | 'labels' | 'zone' | 'storeId' | 'registered'>;

/**
 * Updates the rows of a broker that has returned with the same store. Its copies stay in sync, and the shards
 * that it leads open again without a fence.
 */
function* keepCopies(
  state: ClusterState,
  broker: string,
  { incarnation, first }: { incarnation: number; first: boolean },
): Sliced<void> {
  // A follower in sync is in the same place as before, so nothing that was decided or reported about its shard is outdated.
  const isUnchanged = (row: AssignmentRow): boolean =>
    row.leader !== broker && row.move === null && row.inSync.includes(broker);
  const skips = hasFeature(state, 'quickRestarts') ? isUnchanged : undefined;
  for (const row of yield* rowsOn(state, broker, skips)) {
    if (row.leader === broker) {
      const patch = { ...changeAfterReopening(row), drained: false, served: servedBefore(row) };
      rewrite(state, row, patch, { opensEpoch: true });
    } else {
      // An imported move waits for its destination's first registration, which is this one.
      const staged = first && row.move?.to === broker ? { stagedIncarnation: incarnation } : {};
      rewrite(state, row, { ...patchAfterRestart(row, broker, incarnation), ...staged, drained: false });
    }
    yield;
  }
}

/** Updates the rows of a broker whose store is new or unknown: none of its copies counts as in sync. */
function* dropCopies(state: ClusterState, broker: string, incarnation: number): Sliced<void> {
  for (const row of yield* rowsOn(state, broker)) {
    const patch = {
      ...withoutCopy(row, broker),
      ...patchAfterRestart(row, broker, incarnation),
      drained: false,
    };
    rewrite(state, withCopyAddress(row, broker, null), patch, { keepsLog: (id) => id !== broker });
    yield;
  }
}

/**
 * Lets a move to the broker continue with its new incarnation, unless the move is fenced. A fenced move must not make
 * the new incarnation leader.
 */
function patchAfterRestart(row: AssignmentRow, broker: string, incarnation: number): RowPatch {
  return row.move?.to === broker && row.move.step !== 'fenced' ? { stagedIncarnation: incarnation } : {};
}

/** Marks an incarnation of a broker as down, left or live again, as the Raft leader decided. */
export function* setLifecycle(state: ClusterState, command: CommandOf<'setLifecycle'>): Sliced<Outcome> {
  const { broker, lifecycle } = command;
  const row = state.brokers.get(broker);
  if (row === undefined) return unknownBroker(broker);
  if (row.incarnation !== command.incarnation) {
    return refuse(
      'stale_incarnation',
      `broker ${broker} is at incarnation ${row.incarnation}, not ${command.incarnation}`,
    );
  }
  if (lifecycle === 'live') return yield* revive(state, row);
  const leaseOver = command.leaseOver && { leaseOver: true };
  if (row.lifecycle === 'down' && leaseOver && !row.leaseOver) state.putBroker({ ...row, ...leaseOver });
  if (row.lifecycle === lifecycle || row.lifecycle === 'left') return done({ lifecycle: row.lifecycle });
  const downSinceMs = row.downSinceMs ?? Math.min(command.silentSinceMs, state.timeMs);
  const isStopped = command.leaseEnded === true;
  state.putBroker({
    ...withoutCondition(row),
    ...(command.unplanned === true && countDown(row, downSinceMs, state.policy)),
    lifecycle,
    downSinceMs,
    ...(isStopped && { shutdown: 'stopped' }),
    ...leaseOver,
  });
  yield* silenceCopies(state, command, { mayStillCopy: isStopped });
  return done({ lifecycle });
}

/**
 * Lets a worker that was only silent continue as the same incarnation, with the shards that nobody has taken.
 * Their rows get a new generation, so any failover that was decided meanwhile is refused as stale.
 */
function* revive(state: ClusterState, { leaseOver: _over, ...row }: BrokerRow): Sliced<Outcome> {
  if (isServing(row)) return done({ lifecycle: row.lifecycle });
  if (!mayRevive(row)) return refuse('must_register', `broker ${row.id} has stopped: register again`);
  const lifecycle = row.drain ? 'draining' : 'live';
  // A worker that still has shards is not damped. No other worker was available to take them, so the silence
  // was probably not caused by this one.
  const damping = state.copies.has(row.id) ? {} : dampingAfterCrash(row, state.timeMs, state.policy);
  state.putBroker({ ...row, ...damping, lifecycle, downSinceMs: null });
  for (const assignment of yield* rowsOn(state, row.id)) {
    rewrite(state, assignment, {});
    yield;
  }
  return done({ lifecycle });
}

/**
 * Takes a broker that is gone out of the in-sync sets that can do without it.
 *
 * @param mayStillCopy Whether its process still runs, so that a report which adds it may be under way. A new
 * generation then makes that report stale. Otherwise the leader would wait for a copy that is about to
 * vanish.
 */
export function* silenceCopies(
  state: ClusterState,
  command: Pick<CommandOf<'setLifecycle'>, 'broker' | 'unheard'>,
  { mayStillCopy }: { readonly mayStillCopy: boolean },
): Sliced<void> {
  const { broker } = command;
  const unheard = new Set(command.unheard);
  const serves = servingIn(state);
  const stays = (id: string): boolean => serves(id) && state.brokers.get(id)?.shutdown === undefined;
  for (const assignment of yield* rowsOn(state, broker)) {
    // A leader that has not confirmed acknowledges nothing, and may need the copy to compare its log with.
    const isOpening =
      assignment.state === 'assigning' &&
      hasFeature(state, 'comparedLeaders') &&
      resourceOf(state, assignment.shard)?.durable === true;
    const acknowledges = (id: string): boolean =>
      !isOpening && id === assignment.leader && serves(id) && !unheard.has(id);
    // A copy stays in sync if all brokers of the shard are stopping, so that any of them may lead after their
    // restart.
    const change = assignment.replicas.some(stays)
      ? changeAfterSilence(assignment, broker, acknowledges)
      : null;
    if (change !== null) rewrite(state, assignment, change);
    else if (mayStillCopy && !assignment.inSync.includes(broker)) rewrite(state, assignment, {});
    yield;
  }
}

export function setDrain(state: ClusterState, { broker, drain }: CommandOf<'setDrain'>): Outcome {
  const row = state.brokers.get(broker);
  if (row === undefined) return unknownBroker(broker);
  const next = withDrain(row, drain);
  if (row.drain !== drain || row.lifecycle !== next.lifecycle) state.putBroker(next);
  return done({ lifecycle: next.lifecycle });
}

export function* removeBroker(state: ClusterState, command: CommandOf<'removeBroker'>): Sliced<Outcome> {
  const { broker, incarnation } = command;
  const row = state.brokers.get(broker);
  if (row === undefined) return unknownBroker(broker);
  const isGone = row.lifecycle === 'down' || row.lifecycle === 'left';
  if (incarnation !== null && (row.incarnation !== incarnation || !isGone)) {
    const now = `incarnation ${row.incarnation} and ${row.lifecycle}`;
    return refuse('stale_incarnation', `broker ${broker} has registered again: it is at ${now} now`);
  }
  const shards = (yield* rowsOn(state, broker)).map((row) => row.shard);
  if (shards.length > 0) {
    return refuse(
      'refused',
      `broker ${broker} still holds ${shards.length} shards (${firstOf(shards, MAX_LISTED)}): drain it first, and remove it when it has none`,
    );
  }
  state.deleteBroker(broker);
  return done({ broker });
}

export function unknownBroker(broker: string): Outcome {
  return refuse('not_found', noneNamed('broker', broker));
}
