// Writes what a broker says about its own copies. No such entry removes a copy from a shard, or adds one to `inSync`.
import {
  addressOf,
  canSpare,
  changeAfterReopening,
  failureOf,
  hasFailed,
  hasFeature,
  inSyncEvent,
  isNewAddress,
  mayHaveLostLog,
  MOST_TRIES,
  withCopyAddress,
  withCopyFacts,
  withFailure,
  withoutCopy,
  type FailedCopy,
} from '../../placement/model/index.ts';
import { MAX_DETAIL_CHARS, MAX_PLACED_STATE_BYTES, type CommandOf } from '../command/index.ts';
import type { AssignmentRow, ClusterState } from '../state/index.ts';
import { cut, done, refuse, type Outcome, type Sliced } from './outcome.ts';
import { notServing } from './report.ts';
import { rewrite, servingIn } from './row.ts';

/** For this long after its registration, a broker counts as having just started, ms. */
const STARTING_MS = 60_000;

/** Writes the addresses of a broker's copies. Generations stay as they are, so no step or report becomes stale. */
export function* setCopyAddresses(
  state: ClusterState,
  command: CommandOf<'setCopyAddresses'>,
): Sliced<Outcome> {
  const refusal = notServing(state, command);
  if (refusal !== null) return refusal;
  const { broker, incarnation, shards } = command;
  const isNew = ({ shard }: { shard: string }): boolean =>
    addressOf(state.assignments.get(shard) ?? {}, broker) === undefined;
  if (state.bytes > MAX_PLACED_STATE_BYTES && shards.some(isNew)) {
    const message = `the state has ${state.bytes} bytes, too many to add addresses of copies: delete resources first`;
    return refuse('limit_exceeded', message);
  }
  for (const { shard, address, opened } of shards) {
    const row = state.assignments.get(shard);
    if (row?.replicas.includes(broker) === true && isNewAddress(row, command, { address, opened }))
      state.putAssignment(withCopyAddress(row, broker, address, opened && { incarnation, ...opened }));
    yield;
  }
  return done(null);
}

/** Marks copies of a broker as failed, and clears the marks of those that work again. */
export function* markCopies(state: ClusterState, command: CommandOf<'markCopies'>): Sliced<Outcome> {
  const refusal = notServing(state, command);
  if (refusal !== null) return refusal;
  const { broker } = command;
  for (const { shard, generation, error, keepsLog } of command.shards) {
    const row = state.assignments.get(shard);
    // The broker has promised not to serve the shard at the reported generation, and at no other.
    if (row?.generation === generation && row.replicas.includes(broker)) {
      if (error === null) clear(state, row, broker);
      else mark(state, row, broker, { error, keepsLog: keepsLog === true });
    }
    yield;
  }
  return done(null);
}

function mark(
  state: ClusterState,
  row: AssignmentRow,
  broker: string,
  said: Pick<FailedCopy, 'error' | 'keepsLog'>,
): void {
  const leaves = canSpare(row, broker, servingIn(state));
  const before = failureOf(row, broker);
  // No later report of the same failure brings a lost log back.
  const keepsLog = said.keepsLog === true && !mayHaveLostLog(row, broker);
  const error = cut(said.error, MAX_DETAIL_CHARS);
  const own = { broker, atMs: before?.atMs ?? state.timeMs, error, ...(keepsLog && { keepsLog }) };
  const others = row.failedCopies?.filter((each) => each !== before) ?? [];
  const marked = withCopyFacts(row, { ...row, failedCopies: [...others, own] });
  // Nothing depends on the text, so a new one needs no generation.
  if (before !== undefined && before.keepsLog === own.keepsLog && !leaves) return state.putAssignment(marked);
  const change = leaves ? withoutCopy(row, broker) : {};
  state.noteEvent(inSyncEvent(row, change.inSync ?? row.inSync));
  rewrite(
    state,
    leaves && couldNotLead(state, row, broker) ? avoiding(state, marked, broker) : marked,
    change,
  );
}

/**
 * Whether a copy has failed while it took the leadership over. It may follow well, and balance would then hand it the shard again
 * and again. A broker that has just started may only have failed to open the copy.
 */
function couldNotLead({ brokers, timeMs }: ClusterState, row: AssignmentRow, broker: string): boolean {
  const hasJustStarted = timeMs - brokers.get(broker)!.registeredAtMs < STARTING_MS;
  return row.leader === broker && row.state === 'assigning' && !hasJustStarted;
}

function avoiding({ timeMs }: ClusterState, row: AssignmentRow, broker: string): AssignmentRow {
  return { ...row, failures: withFailure(row.failures ?? [], broker, timeMs, MOST_TRIES) };
}

function clear(state: ClusterState, row: AssignmentRow, broker: string): void {
  if (!hasFailed(row, broker)) return;
  const failedCopies = row.failedCopies?.filter((each) => each.broker !== broker) ?? [];
  const cleared = withCopyFacts(row, { ...row, failedCopies });
  if (hasFeature(state, 'lostLogs') && mustLeave(state, row, broker)) {
    const change = withoutCopy(row, broker);
    state.noteEvent(inSyncEvent(row, change.inSync!));
    return rewrite(state, cleared, change, { keepsLog: (id) => id !== broker });
  }
  // A leader's copy may have lost records that only a follower has now. New records must not share their epoch.
  const opensEpoch = row.leader === broker && row.inSync.includes(broker);
  rewrite(state, cleared, opensEpoch ? changeAfterReopening(row) : {}, { opensEpoch });
}

/**
 * Whether a copy in sync works again without its whole log, while another copy has every acknowledged record. That copy may
 * be down, and the shard then waits for it. A follower stays while a running leader has to compare its log with it.
 */
function mustLeave(state: ClusterState, row: AssignmentRow, broker: string): boolean {
  const { inSync, eligible = [], leader } = row;
  if (!inSync.includes(broker) || !mayHaveLostLog(row, broker)) return false;
  if (row.state === 'assigning' && leader !== broker && servingIn(state)(leader)) return false;
  return [...inSync, ...eligible].some((id) => !mayHaveLostLog(row, id));
}
