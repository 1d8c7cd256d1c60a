import { votesWith } from './configuration.ts';
import type { CoreState } from './state.ts';
import { voteResult } from './quorum.ts';
import {
  becomeCandidate,
  becomeFollower,
  becomeLeader,
  becomePreCandidate,
  resetElectionTimer,
} from './roles.ts';
import type { Configuration, MemberId, Message } from '../types.ts';

type Of<T extends Message['type']> = Extract<Message, { type: T }>;

/** For how many election timeouts a leader's offer to be replaced holds. The leader repeats it with each timeout. */
export const OFFER_TIMEOUTS = 3;

export function tickElection(core: CoreState, elapsedMs: number): void {
  core.electionElapsedMs += elapsedMs;
  core.abstainsMs = Math.max(0, core.abstainsMs - elapsedMs);
  core.mayReplaceMs = Math.max(0, core.mayReplaceMs - elapsedMs);
  if (core.electionElapsedMs < core.electionDeadlineMs) return;
  if (core.abstainsMs > 0) resetElectionTimer(core);
  else if (mayCampaign(core)) startPreVote(core);
  else resetElectionTimer(core);
}

/**
 * Whether this member may campaign: it is a voter and holds every entry it acknowledged. A member whose
 * removal is in its log but not known to be committed may still campaign: it may be the only one that can
 * commit the removal (thesis, section 4.2.2). Its own vote does not count then.
 */
export function mayCampaign(core: CoreState): boolean {
  const { log, id, directory, lostThrough } = core;
  const votesIn = (configuration: Configuration): boolean => votesWith(configuration, id, directory);
  return (votesIn(log.configuration) || votesIn(log.configurationAt(log.commitIndex))) && lostThrough === 0;
}

function peersToAsk(core: CoreState): MemberId[] {
  const { voters, outgoing } = core.log.configuration;
  return [...new Set([...voters, ...outgoing])]
    .filter((id) => id !== core.id)
    .sort((a, b) => (a < b ? -1 : 1));
}

function startPreVote(core: CoreState): void {
  becomePreCandidate(core);
  askForPreVotes(core);
  decide(core);
}

function askForPreVotes(core: CoreState, padding: { padded?: true } = {}): void {
  core.votes.clear();
  core.votes.set(core.id, true);
  const { lastIndex, lastTerm } = core.log;
  for (const peer of peersToAsk(core))
    if (peer !== core.leaderId)
      core.send(peer, { type: 'preVote', lastIndex, lastTerm, ...padding }, core.term + 1);
}

/**
 * Asks for pre-votes, but follows the leader on. Nothing changes unless a quorum without that leader answers. The messages
 * are padded, because a successor that can commit nothing either would not even renew the leases.
 */
export function handleMayReplace(core: CoreState, { from }: Of<'mayReplace'>): void {
  if (core.role !== 'follower' || core.leaderId !== from) return;
  if (core.mayReplaceMs === 0) core.soundPeers.clear();
  core.mayReplaceMs = OFFER_TIMEOUTS * core.limits.electionTimeoutMs;
  if (mayCampaign(core)) askForPreVotes(core, { padded: true });
}

/** Starts a real election. The vote requests leave once the term, the vote and the log are on disk. */
export function campaign(core: CoreState, transfer: boolean): void {
  becomeCandidate(core);
  const { lastIndex, lastTerm } = core.log;
  for (const peer of peersToAsk(core)) {
    core.sendAfter(core.candidacyWriteId, peer, { type: 'vote', lastIndex, lastTerm, transfer });
  }
}

/** Counts this candidate's own vote once it is on disk. */
export function ownVoteWritten(core: CoreState): void {
  if (core.role !== 'candidate' || core.candidacyWriteId === 0 || core.candidacyWriteId > core.writtenId)
    return;
  core.candidacyWriteId = 0;
  core.votes.set(core.id, true);
  decide(core);
}

function decide(core: CoreState): void {
  const result = voteResult(core.log.configuration, core.votes);
  if (result === 'lost') becomeFollower(core, core.term, null);
  if (result !== 'won') return;
  if (core.role === 'preCandidate') campaign(core, false);
  else becomeLeader(core);
}

/**
 * Whether this member still hears from a leader and so refuses to help replace it (thesis, section 4.2.3).
 * The leader itself may always ask (hazard 8).
 */
function isSticky(core: CoreState, candidate: MemberId): boolean {
  if (core.role === 'leader') return true;
  if (core.leaderId === null || core.leaderId === candidate) return false;
  if (core.mayReplaceMs > 0 && core.soundPeers.has(candidate)) return false;
  return core.electionElapsedMs < core.limits.electionTimeoutMs;
}

export function handlePreVote(core: CoreState, message: Of<'preVote'>): void {
  const { from, lastIndex, lastTerm, padded } = message;
  if (padded) core.soundPeers.add(from);
  const reply = { type: 'preVoteReply', ...(padded && { padded }) } as const;
  const refused =
    message.term <= core.term ||
    core.lostThrough > 0 ||
    isSticky(core, from) ||
    !core.log.isUpToDate(lastIndex, lastTerm);
  if (refused) {
    core.send(from, { ...reply, granted: false });
    return;
  }
  core.send(from, { ...reply, granted: true }, message.term);
  yieldTo(core, message);
}

/**
 * If two members ask for pre-votes at once, the one with the older log, or else the higher id, waits, so that
 * they do not split the vote. A member yields only once per term, because the other may be unable to reach a
 * quorum and keep asking for ever.
 */
function yieldTo(core: CoreState, { from, lastIndex, lastTerm }: Of<'preVote'>): void {
  if (core.role !== 'preCandidate' || core.yieldedInTerm === core.term) return;
  const same = lastIndex === core.log.lastIndex && lastTerm === core.log.lastTerm;
  if (same && from > core.id) return;
  core.yieldedInTerm = core.term;
  becomeFollower(core, core.term, null);
}

/** Refuses a vote without adopting the candidate's term (thesis, section 4.2.3). */
export function ignoresVoteRequest(core: CoreState, message: Of<'vote'>): boolean {
  if (message.transfer || !isSticky(core, message.from)) return false;
  core.send(message.from, { type: 'voteReply', granted: false });
  return true;
}

/**
 * Grants one vote per term, and only once it is on disk. A repeated request gets the same reply (paper,
 * figure 2).
 */
export function handleVote(core: CoreState, message: Of<'vote'>): void {
  const { from, lastIndex, lastTerm } = message;
  const free = core.votedFor === from || (core.votedFor === null && core.leaderId === null);
  if (!free || core.lostThrough > 0 || !core.log.isUpToDate(lastIndex, lastTerm)) {
    core.send(from, { type: 'voteReply', granted: false });
    return;
  }
  core.setHardState(core.term, from);
  resetElectionTimer(core);
  core.sendAfter(core.hardStateWriteId, from, { type: 'voteReply', granted: true });
}

export function handlePreVoteReply(core: CoreState, message: Of<'preVoteReply'>): void {
  if (!message.granted && message.term > core.term) {
    becomeFollower(core, message.term, null);
    return;
  }
  if (message.padded) core.soundPeers.add(message.from);
  const asksBesideLeader =
    message.padded === true && core.role === 'follower' && core.mayReplaceMs > 0 && core.votes.has(core.id);
  if (core.role !== 'preCandidate' && !asksBesideLeader) return;
  if (message.granted && message.term !== core.term + 1) return;
  if (!core.votes.has(message.from)) core.votes.set(message.from, message.granted);
  if (!asksBesideLeader) decide(core);
  else if (voteResult(core.log.configuration, core.votes) === 'won' && mayCampaign(core))
    campaign(core, false);
}

export function handleVoteReply(core: CoreState, message: Of<'voteReply'>): void {
  if (core.role !== 'candidate') return;
  if (!core.votes.has(message.from)) core.votes.set(message.from, message.granted);
  decide(core);
}

/**
 * Campaigns at once, without a pre-vote, because the leader hands over (thesis, section 3.10). Ignores a late
 * request: the leader has appended or sent heartbeats since, so it may have given up the transfer.
 */
export function handleTimeoutNow(core: CoreState, message: Of<'timeoutNow'>): void {
  const { lastIndex, round } = message;
  const isLate = core.log.lastIndex !== lastIndex || core.heardRound > round;
  const follows = core.role === 'follower' && core.leaderId === message.from;
  if (follows && !isLate && mayCampaign(core)) campaign(core, true);
}

/**
 * Schedules an early election because the leader's process is gone: its socket closed and did not reopen, or
 * a new process answered.
 */
export function leaderIsGone(core: CoreState): void {
  core.leaderGone = true;
  core.leaderId = null;
  core.electionDeadlineMs = core.electionElapsedMs + core.draw(1, core.limits.failoverJitterMs);
}
