import type { CoreState } from './state.ts';
import { RaftInvariantError } from '../errors.ts';
import { becomeFollower, failReads } from './roles.ts';
import type { Entry, MemberId, Message, Snapshot } from '../types.ts';

type Of<T extends Message['type']> = Extract<Message, { type: T }>;

/** Follows the sender, which is the leader of this term. */
function followSender(core: CoreState, leader: MemberId): void {
  if (core.role === 'leader')
    throw new RaftInvariantError(`both ${leader} and ${core.id} are leaders of term ${core.term}`);
  if (core.role === 'follower' && core.leaderId === leader) core.electionElapsedMs = 0;
  else becomeFollower(core, core.term, leader);
}

export function handleAppend(core: CoreState, message: Of<'append'>): void {
  followSender(core, message.from);
  const { log } = core;
  core.leaderCommit = Math.max(core.leaderCommit, message.commit);
  const rest = withoutCommitted(core, message);
  if (rest !== null) {
    if (log.termAt(rest.prevIndex) !== rest.prevTerm) {
      if (message.prevIndex <= core.heardMatch)
        core.lostThrough = Math.max(core.lostThrough, core.heardMatch);
      reject(core, message.from, message.prevIndex, message.prevTerm);
      return;
    }
    appendNew(core, rest.entries);
  }
  const lastNew = message.prevIndex + message.entries.length;
  core.matchedIndex = Math.max(core.matchedIndex, lastNew, rest === null ? log.commitIndex : 0);
  const commit = Math.min(message.commit, lastNew);
  // An append that only brings the commit index needs no reply. If the leader meant it as a probe too, it
  // sends it again.
  const isOnlyCommit = message.entries.length === 0 && lastNew <= core.ackedIndex && commit > log.commitIndex;
  log.commitTo(commit);
  if (!isOnlyCommit || core.lostThrough > 0) core.ackOwed = true;
}

/**
 * Drops the committed part of an append: every leader has the same entries there (hazard 21). Returns null if
 * nothing remains.
 */
function withoutCommitted(
  core: CoreState,
  message: Of<'append'>,
): Pick<Of<'append'>, 'prevIndex' | 'prevTerm' | 'entries'> | null {
  const { log } = core;
  const { prevIndex, prevTerm, entries } = message;
  if (prevIndex >= log.commitIndex) return message;
  assertSameTerm(core, prevIndex, prevTerm);
  const last = entries[log.commitIndex - prevIndex - 1];
  if (last === undefined) return null;
  assertSameTerm(core, last.index, last.term);
  return {
    prevIndex: last.index,
    prevTerm: last.term,
    entries: entries.slice(log.commitIndex - prevIndex),
  };
}

function assertSameTerm(core: CoreState, index: number, term: number): void {
  const own = core.log.termAt(index);
  if (own !== null && own !== term) {
    throw new RaftInvariantError(
      `entry ${index} is committed with term ${own} here, but the leader has it with term ${term}`,
    );
  }
}

/**
 * Appends the missing entries. Truncates only at a real conflict: a late append keeps the entries after it
 * (hazard 15).
 */
function appendNew(core: CoreState, entries: readonly Entry[]): void {
  const { log } = core;
  let known = 0;
  for (const entry of entries) {
    if (log.termAt(entry.index) !== entry.term) break;
    known += 1;
  }
  const first = entries[known];
  if (first === undefined) return;
  if (first.index <= log.lastIndex) {
    if (first.index <= core.matchedIndex)
      throw new RaftInvariantError(`the leader of term ${core.term} changed its entry ${first.index}`);
    log.truncateFrom(first.index);
  }
  log.append(known === 0 ? entries : entries.slice(known));
}

/**
 * Tells the leader where the logs may still match: the last entry of the refused term or an earlier one
 * (paper, end of 5.3).
 */
function reject(core: CoreState, to: MemberId, index: number, prevTerm: number): void {
  const { log } = core;
  const hintIndex = Math.max(
    log.commitIndex,
    log.lastIndexWithTermAtMost(Math.min(index, log.lastIndex), prevTerm),
  );
  const hintTerm = log.termAt(hintIndex) ?? 0;
  core.send(to, {
    type: 'appendReply',
    success: false,
    index,
    hintIndex,
    hintTerm,
    lost: core.lostThrough > 0,
  });
}

/**
 * Asks the leader for lost entries. After an append it reports how far the logs match, otherwise where its
 * own log ends. The vote of this term may be lost with the entries, so it goes to the leader: no second
 * candidate gets it (hazard 33).
 */
function requestLostEntries(core: CoreState, leader: MemberId, appended: boolean): void {
  if (core.votedFor === null) core.setHardState(core.term, leader);
  const { log } = core;
  const hintIndex = appended ? core.matchedIndex : Math.min(log.lastIndex, log.durableIndex);
  core.send(leader, {
    type: 'appendReply',
    success: appended,
    index: hintIndex,
    hintIndex,
    hintTerm: log.termAt(hintIndex) ?? 0,
    lost: true,
  });
}

/**
 * Acknowledges entries that match the leader's log *and* are on disk. It reads the log when it sends, so it
 * never acknowledges an entry that was replaced meanwhile (hazards 16 and 19).
 */
export function replyToLeader(core: CoreState): void {
  const { log, leaderId } = core;
  if (core.role !== 'follower' || leaderId === null || !core.hardStateIsDurable) return;
  const index = Math.min(core.matchedIndex, log.durableIndex);
  const whole = core.matchedIndex <= log.durableIndex;
  if (core.lostThrough > 0 && index >= core.lostThrough) core.lostThrough = 0;
  if (core.lostThrough > 0) {
    if (core.ackOwed && whole) {
      core.ackOwed = false;
      requestLostEntries(core, leaderId, true);
    }
    return;
  }
  // Reply to an append once all of it is on disk, and to a long one also after each write.
  const gained = core.durableAdvanced && index > core.ackedIndex;
  core.durableAdvanced = false;
  if (!gained && !(core.ackOwed && whole)) return;
  core.send(leaderId, {
    type: 'appendReply',
    success: true,
    index,
    hintIndex: 0,
    hintTerm: 0,
    lost: false,
  });
  core.ackedIndex = Math.max(core.ackedIndex, index);
  if (whole) core.ackOwed = false;
}

/**
 * A heartbeat's commit never exceeds what this member acknowledged in this term. If the log is shorter than
 * that, the disk lost entries: the member counts towards no quorum until it has them again (hazard 18). A log
 * of the right length may still differ after a restart from an older disk, so nothing commits before it was
 * compared with the leader's log.
 */
export function handleHeartbeat(core: CoreState, message: Of<'heartbeat'>): void {
  followSender(core, message.from);
  core.leaderCommit = Math.max(core.leaderCommit, message.commit);
  core.heardRound = Math.max(core.heardRound, message.round);
  core.heardMatch = Math.max(core.heardMatch, message.commit);
  if (message.commit > core.log.lastIndex) core.lostThrough = Math.max(core.lostThrough, message.commit);
  if (core.lostThrough > 0) {
    requestLostEntries(core, message.from, false);
    return;
  }
  core.log.commitTo(Math.min(message.commit, core.matchedIndex));
  if (message.commit > core.log.commitIndex) reject(core, message.from, message.commit, core.term);
  core.sendAfter(core.hardStateWriteId, message.from, {
    type: 'heartbeatReply',
    round: message.round,
  });
}

/**
 * Handles the leader's offer of a snapshot. The follower fetches the data, unless its log already has
 * everything that the snapshot covers.
 */
export function handleSnapshot(core: CoreState, { from, snapshot }: Of<'snapshot'>): void {
  followSender(core, from);
  core.leaderCommit = Math.max(core.leaderCommit, snapshot.meta.index);
  if (hasCovered(core, snapshot)) matchSnapshot(core, snapshot);
  else core.snapshotToFetch = { from, snapshot };
}

/**
 * Installs a snapshot whose data are in the storage. It is committed, so another leader may have been elected meanwhile.
 * In other roles nothing happens: the next leader offers a snapshot again.
 */
export function installSnapshot(core: CoreState, snapshot: Snapshot): void {
  if (core.role !== 'follower') return;
  if (!hasCovered(core, snapshot)) {
    core.log.install(snapshot);
    core.snapshotToWrite = snapshot;
    core.snapshotToRestore = snapshot;
  }
  matchSnapshot(core, snapshot);
}

/** Whether the log has every entry that the snapshot covers. */
export function hasCovered({ log }: CoreState, { meta: { index, term } }: Snapshot): boolean {
  return index <= log.commitIndex || log.termAt(index) === term;
}

/**
 * Notes that the log matches the leader's at least up to this snapshot, which is so because all of a snapshot
 * is committed.
 */
function matchSnapshot(core: CoreState, { meta: { index } }: Snapshot): void {
  core.log.commitTo(index);
  core.matchedIndex = Math.max(core.matchedIndex, core.log.commitIndex);
  core.ackOwed = true;
}

export function handleReadIndexReply(core: CoreState, message: Of<'readIndexReply'>): void {
  if (core.role !== 'follower' || message.from !== core.leaderId) return;
  if (message.index !== null) core.leaderCommit = Math.max(core.leaderCommit, message.index);
  for (const key of core.forwardedReads.complete(message.token))
    core.readResults.push({ key, index: message.index });
}

/** Asks the leader for an index on behalf of the reads waiting here. */
export function askForReads(core: CoreState): void {
  if (core.role !== 'follower' || core.leaderId === null) return;
  const token = core.forwardedReads.begin();
  if (token !== null) core.send(core.leaderId, { type: 'readIndex', token });
}

export function tickForwardedReads(core: CoreState, elapsedMs: number): void {
  failReads(core, core.forwardedReads.expire(elapsedMs, core.limits.electionTimeoutMs / 2));
}
