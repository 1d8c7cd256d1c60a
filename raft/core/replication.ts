import type { CoreState } from './state.ts';
import type { Progress } from './progress.ts';
import { committedIndex } from './quorum.ts';
import type { Entry, MemberId, Message } from '../types.ts';

type Of<T extends Message['type']> = Extract<Message, { type: T }>;

/** A run of entries that peers at the same `next` share. */
interface SharedRun {
  from: number;
  entries: readonly Entry[];
  bytes: number;
}

/** Sends each peer the entries it lacks, as far as its window allows. */
export function sendAppends(core: CoreState): void {
  const shared: SharedRun = { from: 0, entries: [], bytes: 0 };
  for (const [peer, progress] of core.progress) sendTo(core, peer, progress, shared);
}

function sendTo(core: CoreState, peer: MemberId, progress: Progress, shared: SharedRun): void {
  const { log, limits } = core;
  while (!progress.isPaused(limits.maxInflightMessages, limits.maxInflightBytes)) {
    const hasNews = progress.next <= log.lastIndex || progress.sentCommit < log.commitIndex;
    if (progress.state === 'replicate' && !hasNews) return;
    if (progress.next < log.firstIndex) {
      offerSnapshot(core, peer, progress);
      return;
    }
    const run = runFrom(core, progress.next, shared);
    if (run.entries.length > 0 && progress.next === progress.match + 1) progress.sends += 1;
    sendAppend(core, peer, progress, run.entries);
    if (progress.state === 'probe') {
      progress.probeSent = true;
    } else if (run.entries.length > 0) {
      progress.next += run.entries.length;
      progress.inflight.add(progress.next - 1, run.bytes);
    }
  }
}

function runFrom(core: CoreState, from: number, shared: SharedRun): SharedRun {
  const { log, limits } = core;
  if (shared.from === from) return shared;
  const budget = { maxEntries: limits.maxAppendEntries, maxBytes: limits.maxAppendBytes };
  shared.from = from;
  shared.entries = log.slice(from, log.lastIndex, budget);
  shared.bytes = 0;
  for (const entry of shared.entries) shared.bytes += entry.data.length;
  return shared;
}

function sendAppend(core: CoreState, peer: MemberId, progress: Progress, entries: readonly Entry[]): void {
  const prevIndex = progress.next - 1;
  const prevTerm = core.log.termAt(prevIndex) ?? 0;
  const commit = core.log.commitIndex;
  progress.sentCommit = commit;
  progress.sinceAppendMs = 0;
  core.send(peer, { type: 'append', prevIndex, prevTerm, commit, entries });
}

/**
 * Offers a snapshot to a follower that is behind the start of the log, once it is known to be reachable. It gets the
 * same one again while the log continues there, because it may have some of the data already.
 */
export function offerSnapshot(core: CoreState, peer: MemberId, progress: Progress): void {
  const { log, limits } = core;
  const { pinned } = progress;
  const snapshot = pinned !== null && log.termAt(pinned.meta.index) !== null ? pinned : log.snapshot;
  if (snapshot === null || !(progress.isActive(limits) || progress.lost)) {
    progress.probeSent = true;
    return;
  }
  progress.becomeSnapshot(snapshot);
  progress.sends += 1;
  core.send(peer, { type: 'snapshot', snapshot });
}

/**
 * Starts a heartbeat round. It keeps followers from campaigning, carries the commit index and confirms reads.
 */
export function sendHeartbeats(core: CoreState): void {
  const { log } = core;
  core.commitAtHeartbeat = log.commitIndex;
  core.heartbeatElapsedMs = 0;
  const round = core.leaderReads.begin(ownTermCommitted(core) ? log.commitIndex : null);
  for (const [peer, progress] of core.progress) {
    core.send(peer, { type: 'heartbeat', commit: Math.min(progress.match, log.commitIndex), round });
  }
}

/**
 * Whether the no-op of this leader's term is committed. Until then, a new leader does not know the commit
 * index (paper, section 8; hazard 2).
 */
export function ownTermCommitted(core: CoreState): boolean {
  return core.log.commitIndex >= core.termStartIndex;
}

export function handleAppendReply(core: CoreState, message: Of<'appendReply'>): void {
  const progress = core.progress.get(message.from);
  if (progress === undefined || message.index > core.log.lastIndex) return;
  const agreeing = core.log.lastIndexWithTermAtMost(message.hintIndex, message.hintTerm);
  if (message.lost) {
    handleLost(core, message, progress, agreeing);
    return;
  }
  // A refusal at index 0 is not about the log, because every log matches there. It only told this member, in
  // an earlier term, that its term was over.
  if (!message.success && message.index === 0) return;
  if (!message.success) {
    const backedOff = progress.backOff(message.index, agreeing);
    // The peer has restarted and no longer knows that it lost entries, so its reply must not count as a sign
    // of activity.
    if (progress.lost) return;
    progress.silentMs = 0;
    // Either the refusal is old, or the peer's log was never compared with this leader's. Compare to find
    // out.
    if (!backedOff && progress.state === 'replicate') {
      progress.probeSent = true;
      compareEnd(core, message.from, progress);
    }
    return;
  }
  progress.lost = false;
  progress.silentMs = 0;
  const advanced = progress.acknowledge(message.index);
  const logsMatch = progress.state === 'probe' && progress.match === message.index;
  const restored = progress.state === 'snapshot' && progress.match + 1 >= core.log.firstIndex;
  if (logsMatch || restored) progress.becomeReplicate();
  if (advanced) core.commitMayAdvance = true;
}

export function handleHeartbeatReply(core: CoreState, message: Of<'heartbeatReply'>): void {
  const progress = core.progress.get(message.from);
  if (progress === undefined || progress.lost) return;
  progress.silentMs = 0;
  progress.ackedRound = Math.max(progress.ackedRound, Math.min(message.round, core.leaderReads.round));
  if (progress.state === 'replicate') progress.probeSent = false;
  if (progress.sinceAppendMs < core.limits.heartbeatMs) return;
  // Earlier appends may be lost.
  if (progress.state === 'probe') repeatProbe(core, message.from, progress);
  else if (progress.state === 'replicate' && progress.match < core.log.lastIndex)
    compareEnd(core, message.from, progress);
}

/** Sends a lost peer its entries again. It counts towards no quorum until it has them (hazard 18). */
function handleLost(core: CoreState, message: Of<'appendReply'>, progress: Progress, agreeing: number): void {
  if (!progress.lost) progress.startOver(agreeing);
  else if (message.success) progress.resumeAfter(message.index);
  else if (agreeing < message.index) progress.backOff(message.index, agreeing);
  else if (progress.state === 'probe' && progress.sinceAppendMs >= core.limits.electionTimeoutMs)
    repeatProbe(core, message.from, progress);
}

/**
 * Repeats a probe that may be lost. The repetition carries no entries, because on a slow link the first probe
 * may still arrive.
 */
function repeatProbe(core: CoreState, peer: MemberId, progress: Progress): void {
  // No append is under way, or the log now starts after `next`: let the next turn send entries or the
  // snapshot.
  if (!progress.probeSent || progress.next < core.log.firstIndex) progress.probeSent = false;
  else {
    progress.markProbeRepeated();
    sendAppend(core, peer, progress, []);
  }
}

/** Sends an append without entries at `next`, to find out whether the peer received everything before it. */
function compareEnd(core: CoreState, peer: MemberId, progress: Progress): void {
  if (progress.next >= core.log.firstIndex) sendAppend(core, peer, progress, []);
  // The log now starts after `next`: the peer gets the snapshot.
  else progress.becomeProbe();
}

/**
 * Commits by counting only entries of the leader's own term. Earlier entries commit with them (paper, 5.4.2;
 * hazard 14).
 */
export function advanceCommit(core: CoreState): void {
  if (!core.commitMayAdvance) return;
  core.commitMayAdvance = false;
  const { log } = core;
  const before = log.commitIndex;
  const reached = committedIndex(log.configuration, (id) => matchOf(core, id));
  if (reached <= before || log.termAt(reached) !== core.term) return;
  log.commitTo(reached);
  core.uncommittedBytes -= log.bytesBetween(before, reached);
  core.leaderCommit = Math.max(core.leaderCommit, reached);
}

/**
 * Returns how far a member's log matches the leader's. The leader counts its own entries only once they are
 * on its disk.
 */
function matchOf(core: CoreState, id: MemberId): number {
  if (id === core.id) return core.log.durableIndex;
  return core.progress.get(id)?.match ?? 0;
}

/** Releases the reads that a quorum has confirmed and starts the round that the others wait for. */
export function confirmReads(core: CoreState): void {
  releaseConfirmedReads(core);
  if (!core.leaderReads.wantsRound() || !ownTermCommitted(core)) return;
  sendHeartbeats(core);
  // In a group of one the leader confirms its own round.
  releaseConfirmedReads(core);
}

function releaseConfirmedReads(core: CoreState): void {
  const ackedRound = (id: MemberId): number =>
    id === core.id ? core.leaderReads.round : (core.progress.get(id)?.ackedRound ?? 0);
  for (const { origin, index } of core.leaderReads.confirm(core.log.configuration, ackedRound)) {
    if ('key' in origin) core.readResults.push({ key: origin.key, index });
    else core.send(origin.from, { type: 'readIndexReply', token: origin.token, index });
  }
}

export function handleReadIndex(core: CoreState, message: Of<'readIndex'>): void {
  const { from, token } = message;
  if (core.role === 'leader' && core.leaderReads.size < core.limits.maxPendingReads)
    core.leaderReads.ask({ from, token });
  else core.send(from, { type: 'readIndexReply', token, index: null });
}
