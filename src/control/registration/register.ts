import { mayRevive } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { storeOf, type BrokerRow, type StateView } from '../../state/index.ts';
import type { InventoryParams, RegisterAnswer, RegisterParams } from '../../node/index.ts';
import { WRITE_DEADLINE_MS, type LeaderTerm } from '../leader-term.ts';
import { findBreak, predatesRestore, refusalError, compareWithBackup } from './continuity.ts';
import { proofBySuccessor } from '../leases/proofs-of-death.ts';
import { riseAboveKnown } from './known-epochs.ts';
import { restoreWaitMs } from '../leases/long-leases.ts';
import type { BrokerTimings } from '../leases/timings.ts';
import { awaitedBrokers, evictionProblem, keepsRecords, knowsDisks } from '../../command/index.ts';
import { shareAddress } from '../../protocol/index.ts';
import { currentRow } from '../leases/contact.ts';

/**
 * How long a retried registration waits for its pending entry, ms. The time is shorter than the deadline of
 * the calling node, which would otherwise time out first.
 */
const ADOPT_MS = WRITE_DEADLINE_MS - 1_000;

/**
 * Registers a broker, or resumes the registration that the broker names (`docs/spec/protocol.md`).
 *
 * @throws EvenkeelError `broker_connected` if another process is connected under this id, `wrong_cluster` if the
 *   cluster does not continue the broker's history
 */
export async function register(
  leaderTerm: LeaderTerm,
  state: StateView,
  timings: BrokerTimings,
  params: RegisterParams,
): Promise<RegisterAnswer> {
  const { broker } = params;
  leaderTerm.leases.leaseless.assertHeard(broker.id, params.leaseless);
  checkRestoreAllows(leaderTerm, state, timings, params);
  if (findBreak(state, params) !== null) await refuseUnknown(leaderTerm, state, params);

  // A broker that names its incarnation resumes its registration.
  if (params.incarnation !== null) {
    if (isRevival(state, params)) await revive(leaderTerm, state, params);
    const row = currentRow(state, broker.id, params.incarnation);
    return openSession(leaderTerm, { row, params }, timings, state);
  }

  const rise = riseAboveKnown(state, params, leaderTerm.nowMs());
  if (rise !== null) await leaderTerm.propose(rise);
  // An earlier attempt of this broker may have been applied although its answer was lost.
  const pending = await adoptPending(leaderTerm, state, broker);
  if (pending !== null) return openSession(leaderTerm, { row: pending, params }, timings, state);
  await endDeadPredecessor(leaderTerm, state, params);
  const known = state.brokers.get(broker.id);
  if (known !== undefined) checkIdIsFree(leaderTerm, timings, known, broker);
  if (hasNothingToInventory(state, known, params)) {
    const nothing = { brokers: [], resources: [], copies: [] };
    await leaderTerm.propose({ type: 'takeInventory', broker: broker.id, isEmpty: true, ...nothing });
  }

  const before = known?.incarnation ?? 0;
  const { revision, value } = await leaderTerm.proposeEnding(
    broker.id,
    {
      type: 'registerBroker',
      broker,
      ...(state.origin.lineage === undefined && { lineage: leaderTerm.newLineage() }),
      ...describePredecessor(leaderTerm, state, broker),
      ...(params.trials === true && { trials: true }),
    },
    { onUnknown: (resolved) => leaderTerm.registrations.pending.add({ broker, before, resolved }) },
  );
  leaderTerm.assertLeading();
  const row = rowOfRegistration(state, broker.id, (value as { incarnation: number }).incarnation);
  leaderTerm.registrations.leaving.delete(broker.id);
  const answer = openSession(leaderTerm, { row, params }, timings, { revision, origin: state.origin });
  return { ...answer, ...addressConflict(leaderTerm, state, row) };
}

/** Throws if the cluster was restored too recently, or the broker names a registration from before the restore. */
function checkRestoreAllows(
  leaderTerm: LeaderTerm,
  state: StateView,
  timings: BrokerTimings,
  { incarnation }: RegisterParams,
): void {
  const { restore } = state.origin;
  // Nobody may get a lease or a shard while a lease of the replaced cluster can still run.
  if (restoreWaitMs(leaderTerm.nowMs(), timings, state) > 0)
    throw new EvenkeelError(
      'unavailable',
      'the cluster was just restored, and waits until old leases have ended; retry',
    );
  if (restore !== undefined && incarnation !== null && incarnation <= restore.floor)
    throw new EvenkeelError('must_register', 'the cluster was restored; register without an incarnation');
}

/**
 * Throws if the id is evicted, or belongs to a connected process with another store. This is checked before
 * the registration is proposed, because a refused broker keeps trying, and its attempts must not fill the log.
 */
function checkIdIsFree(
  leaderTerm: LeaderTerm,
  timings: BrokerTimings,
  known: BrokerRow,
  broker: RegisterParams['broker'],
): void {
  const barred = evictionProblem(known, leaderTerm.nowMs());
  if (barred !== null) throw new EvenkeelError(barred.code, barred.message);
  const { liveness } = leaderTerm.leases;
  if (!liveness.sessionLives(known)) return;
  const store = storeOf(known, broker);
  if (store === 'same') return;
  leaderTerm.registrations.doubles.refused(broker);
  const which = store === 'other' ? 'another store' : 'a newer copy of this store';
  throw new EvenkeelError(
    'broker_connected',
    `broker ${broker.id} is connected (incarnation ${known.incarnation}) with ${which}: stop that process, ` +
      `use another id, or wait ${timings.leaseMs * liveness.patience} ms after it was last heard`,
  );
}

/**
 * Whether a restored cluster awaits the inventory of this broker, and lets it in although it has sent none.
 * The broker has no records then, and an empty inventory records that.
 */
function hasNothingToInventory(
  state: StateView,
  known: BrokerRow | undefined,
  params: RegisterParams,
): boolean {
  const { broker, inventoryFor, lineage = null } = params;
  if (state.origin.restore === undefined || !keepsRecords(broker) || inventoryFor !== undefined) return false;
  const isAwaited = known?.imported ?? !knowsDisks(state);
  return isAwaited && predatesRestore(state, { ...broker, lineage });
}

/** Returns the row that a registration has just written. Throws `unavailable` if the row has changed since. */
function rowOfRegistration(state: StateView, id: string, incarnation: number): BrokerRow {
  const row = state.brokers.get(id);
  if (row === undefined) throw new EvenkeelError('unavailable', `broker ${id} was just removed; retry`);
  // One entry can carry the registrations of two processes with this id. Only the later process may go on,
  // because the two must not share an incarnation.
  if (row.incarnation !== incarnation)
    throw new EvenkeelError('unavailable', `another process has just registered as ${id}; retry`);
  return row;
}

async function endDeadPredecessor(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: RegisterParams,
): Promise<void> {
  const row = state.brokers.get(params.broker.id);
  const leaseOver = row && proofBySuccessor(state, leaderTerm.leases.liveness, row, params);
  // If this declaration fails, the shards simply wait for the lease to end.
  if (leaseOver) await leaderTerm.declare(row.id, row.incarnation, 'down', { leaseOver }).catch(() => {});
}

/**
 * Names a connected broker that has the same address, so that the new broker can warn. The registration is
 * not refused, because the cluster cannot know whether anything uses that address.
 */
function addressConflict(
  { leases: { liveness } }: LeaderTerm,
  state: StateView,
  row: BrokerRow,
): Pick<RegisterAnswer, 'sharesAddressWith'> {
  for (const other of state.brokers.values())
    if (shareAddress(row, other) && other.shutdown === undefined && liveness.isConnected(other))
      return { sharesAddressWith: other.id };
  return {};
}

function isRevival(state: StateView, { broker, incarnation, revivable }: RegisterParams): boolean {
  const row = state.brokers.get(broker.id);
  return revivable === true && row?.incarnation === incarnation && mayRevive(row);
}

async function revive(leaderTerm: LeaderTerm, state: StateView, params: RegisterParams): Promise<void> {
  const row = state.brokers.get(params.broker.id)!;
  const { id: broker, incarnation } = row;
  const nowMs = leaderTerm.nowMs();
  leaderTerm.outages.returns.note(state, row, leaderTerm.leases.liveness.heartbeatMs, nowMs);
  // Count this as a sign of life first, or the next tick would declare the worker silent again.
  leaderTerm.leases.liveness.heard(broker, incarnation, leaderTerm.nextSession());
  await leaderTerm.proposeShared({
    type: 'setLifecycle',
    broker,
    incarnation,
    lifecycle: 'live',
    silentSinceMs: nowMs,
  });
  leaderTerm.assertLeading();
}

/**
 * Returns what only the Raft leader knows about the process that this registration replaces: when it was last
 * heard, and whether it crashed.
 */
function describePredecessor(
  leaderTerm: LeaderTerm,
  state: StateView,
  broker: RegisterParams['broker'],
): { silentSinceMs?: number; follows?: string } {
  const known = state.brokers.get(broker.id);
  const follows = leaderTerm.workers.takeCrashedPredecessor(broker);
  return {
    ...(known && { silentSinceMs: leaderTerm.silentSinceMs(known.id, known.incarnation) }),
    ...(follows !== null && { follows }),
  };
}

/**
 * Takes one part of a broker's inventory, which lists what the broker has from before a restore.
 *
 * @throws EvenkeelError `wrong_cluster` unless the broker's store is from before a restore of this cluster
 */
export async function inventory(
  leaderTerm: LeaderTerm,
  state: StateView,
  { storeId, lineage, seen, ...part }: InventoryParams,
): Promise<{ readonly keep: readonly string[] }> {
  if (!predatesRestore(state, { id: part.broker, storeId, lineage }))
    throw new EvenkeelError(
      'wrong_cluster',
      'this store is not from before a restore of this cluster: register instead',
    );
  const comparison = compareWithBackup(state, lineage, seen);
  const { value } = await leaderTerm.propose({
    type: 'takeInventory',
    isEmpty: false,
    ...comparison,
    ...part,
  });
  leaderTerm.registrations.refused.forget(part.broker);
  return value as { readonly keep: readonly string[] };
}

/**
 * Throws unless the cluster continues the broker's history. The leader's state may lag behind the log, so it
 * first applies all committed entries.
 */
async function refuseUnknown(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: RegisterParams,
): Promise<void> {
  await leaderTerm.readBarrier();
  leaderTerm.assertLeading();
  const found = findBreak(state, params);
  if (found === null) return;
  // Store the refusal before answering, because the broker may exit when it gets the answer. If the write
  // fails, the next tick tries again.
  const entry = params.isLimited ? null : leaderTerm.registrations.refused.add(params, found);
  if (entry !== null) await leaderTerm.propose(entry).catch(() => {});
  if (
    found.reason === 'other_lineage' &&
    state.origin.restore !== undefined &&
    awaitedBrokers(state).length > 0
  )
    throw new EvenkeelError(
      'unavailable',
      `no broker has named ${params.broker.id} since the restore; retry`,
    );
  throw refusalError(params.broker.id, found, state);
}

/**
 * If this registration repeats a pending registration, waits for the pending entry and returns the broker's
 * row. Returns `null` if no registration is pending, or if its entry did not take effect.
 */
async function adoptPending(
  leaderTerm: LeaderTerm,
  state: StateView,
  broker: RegisterParams['broker'],
): Promise<BrokerRow | null> {
  const pending = leaderTerm.registrations.pending.take(broker);
  if (pending === null) return null;
  if (!(await leaderTerm.within(pending.resolved, ADOPT_MS))) {
    leaderTerm.registrations.pending.add(pending);
    throw new EvenkeelError(
      'deadline_exceeded',
      `an earlier registration of broker ${broker.id} is not applied yet; retry to adopt it`,
      { outcome: 'unknown' },
    );
  }
  leaderTerm.assertLeading();
  const row = state.brokers.get(broker.id);
  const isIt =
    row !== undefined &&
    row.incarnation > pending.before &&
    row.storeId === broker.storeId &&
    row.starts === pending.broker.starts &&
    !row.imported &&
    row.lifecycle !== 'down' &&
    row.lifecycle !== 'left';
  if (!isIt) return null;
  leaderTerm.registrations.leaving.delete(broker.id);
  return row;
}

/** Opens a session of a registered broker, and returns what the broker needs to know. */
function openSession(
  leaderTerm: LeaderTerm,
  {
    row,
    params: { nonExclusive, confirmsReads, process, leaseless },
  }: { readonly row: BrokerRow; readonly params: RegisterParams },
  timings: BrokerTimings,
  { revision, origin }: Pick<StateView, 'revision' | 'origin'>,
): RegisterAnswer {
  const session = {
    ...leaderTerm.nextSession(),
    ...(nonExclusive && { nonExclusive }),
    ...(confirmsReads && { confirmsReads }),
    ...(process && { process }),
  };
  leaderTerm.registrations.refused.forget(row.id);
  leaderTerm.leases.liveness.heard(row.id, row.incarnation, session);
  leaderTerm.leases.leaseless.note(row.id, leaseless);
  const { heartbeatMs, leaseMs, expiryMs, marginMs } = timings;
  return {
    incarnation: row.incarnation,
    heartbeatMs,
    leaseMs,
    expiryMs,
    marginMs,
    lifecycle: row.lifecycle,
    revision,
    lineage: origin.lineage ?? null,
    session,
  };
}
