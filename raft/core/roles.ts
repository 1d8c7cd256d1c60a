import { membersOf } from './configuration.ts';
import type { CoreState } from './state.ts';
import { RaftInvariantError } from '../errors.ts';
import { Progress } from './progress.ts';
import type { EntryKind, MemberId } from '../types.ts';

/** Restarts the election timer with a new random timeout (paper, section 5.2). */
export function resetElectionTimer(core: CoreState): void {
  const { electionTimeoutMs } = core.limits;
  core.electionElapsedMs = 0;
  core.electionDeadlineMs = core.leaderGone
    ? core.draw(Math.ceil(electionTimeoutMs / 8), electionTimeoutMs)
    : core.draw(electionTimeoutMs, Math.ceil(electionTimeoutMs / 2));
}

/** Follows `leaderId`, or waits until the leader of this term shows itself. A new term clears the vote. */
export function becomeFollower(core: CoreState, term: number, leaderId: MemberId | null): void {
  if (term < core.term)
    throw new RaftInvariantError(`term ${term} is lower than the current term ${core.term}`);
  const wasLeader = core.role === 'leader';
  const sameLeader = core.role === 'follower' && core.term === term && core.leaderId === leaderId;
  if (term > core.term) core.setHardState(term, null);
  core.role = 'follower';
  core.leaderId = leaderId;
  core.votes.clear();
  core.candidacyWriteId = 0;
  core.transfer = null;
  if (leaderId !== null) {
    core.leaderGone = false;
    core.abstainsMs = 0;
  }
  if (!sameLeader) {
    forgetLeader(core);
    failReads(core, core.forwardedReads.giveUp());
  }
  if (wasLeader) leaveLeadership(core);
  resetElectionTimer(core);
}

/** Resets what the follower knows of its leader: none of it is valid for the next one. */
function forgetLeader(core: CoreState): void {
  core.matchedIndex = 0;
  core.ackedIndex = 0;
  core.ackOwed = false;
  core.heardRound = 0;
  core.heardMatch = 0;
  core.mayReplaceMs = 0;
}

function leaveLeadership(core: CoreState): void {
  core.progress.clear();
  core.uncommittedBytes = 0;
  core.termStartIndex = 0;
  for (const origin of core.leaderReads.clear()) {
    if ('key' in origin) core.readResults.push({ key: origin.key, index: null });
    else core.send(origin.from, { type: 'readIndexReply', token: origin.token, index: null });
  }
}

export function failReads(core: CoreState, keys: readonly number[]): void {
  for (const key of keys) core.readResults.push({ key, index: null });
}

/**
 * Becomes a pre-candidate, which asks whether it could win an election without starting a new term (thesis,
 * section 9.6).
 */
export function becomePreCandidate(core: CoreState): void {
  const { heartbeatMs } = core.limits;
  core.role = 'preCandidate';
  core.leaderId = null;
  core.votes.clear();
  failReads(core, core.forwardedReads.giveUp());
  resetElectionTimer(core);
  // The others may notice a little later that the leader is gone. Asking again soon does no harm.
  if (core.leaderGone) core.electionDeadlineMs = core.draw(Math.ceil(heartbeatMs / 2), heartbeatMs);
}

/** Starts a new term and votes for itself. The vote counts once it is on disk. */
export function becomeCandidate(core: CoreState): void {
  core.setHardState(core.term + 1, core.id);
  core.role = 'candidate';
  core.leaderId = null;
  core.votes.clear();
  core.candidacyWriteId = core.nextWriteId;
  forgetLeader(core);
  failReads(core, core.forwardedReads.giveUp());
  resetElectionTimer(core);
}

/**
 * Becomes the leader and appends a no-op, which lets entries of earlier terms commit (paper, sections 5.4.2
 * and 8).
 */
export function becomeLeader(core: CoreState): void {
  if (core.role !== 'candidate') throw new RaftInvariantError(`a ${core.role} cannot become leader`);
  const { log } = core;
  core.role = 'leader';
  core.leaderId = core.id;
  core.leaderGone = false;
  core.candidacyWriteId = 0;
  core.heartbeatElapsedMs = core.limits.heartbeatMs;
  core.cutOffMs = 0;
  core.transfer = null;
  core.progress.clear();
  core.uncommittedBytes = log.bytesBetween(log.commitIndex, log.lastIndex);
  core.termStartIndex = log.lastIndex + 1;
  core.commitAtHeartbeat = log.commitIndex;
  appendAsLeader(core, 'noop', [new Uint8Array(0)]);
  syncProgress(core);
  // Members that have just granted their vote are active.
  for (const [id, progress] of core.progress) {
    if (core.votes.get(id) === true) progress.silentMs = 0;
  }
  for (const key of core.forwardedReads.clear()) core.leaderReads.ask({ key });
}

/**
 * Appends to the leader's own log.
 * @returns the index of the first entry
 */
export function appendAsLeader(core: CoreState, kind: EntryKind, data: readonly Uint8Array[]): number {
  const first = core.log.lastIndex + 1;
  const entries = data.map((bytes, at) => ({ index: first + at, term: core.term, kind, data: bytes }));
  for (const bytes of data) core.uncommittedBytes += bytes.length;
  core.log.append(entries);
  return first;
}

/**
 * Keeps one `Progress` for each peer of the newest configuration, sorted by id. A member with another
 * directory starts with nothing: what the old one acknowledged is lost (hazard 30).
 */
export function syncProgress(core: CoreState): void {
  const before = core.progress;
  core.progress = new Map();
  const { configuration, lastIndex } = core.log;
  for (const id of membersOf(configuration)) {
    if (id === core.id) continue;
    const directory = configuration.members[id]?.directory ?? '';
    const known = before.get(id);
    core.progress.set(id, known?.directory === directory ? known : new Progress(lastIndex, directory));
  }
}
