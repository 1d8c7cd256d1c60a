import { isVoter } from './configuration.ts';
import { OFFER_TIMEOUTS } from './election.ts';
import type { CoreState } from './state.ts';
import { STILL_TIMEOUTS } from './progress.ts';
import { isQuorum } from './quorum.ts';
import { offerSnapshot, sendHeartbeats } from './replication.ts';
import { becomeFollower } from './roles.ts';
import type { MemberId } from '../types.ts';

export function tickLeader(core: CoreState, elapsedMs: number): void {
  const { limits } = core;
  core.heartbeatElapsedMs += elapsedMs;
  // A leader that steps down for lack of a quorum may be the only member that can be elected.
  core.abstainsMs = 0;
  for (const progress of core.progress.values()) progress.silentMs += elapsedMs;
  core.cutOffMs = hasQuorumOfSockets(core) ? 0 : core.cutOffMs + elapsedMs;
  if (core.cutOffMs >= limits.electionTimeoutMs / 2) {
    // The others may still follow this member: it campaigns as soon as it can reach them.
    core.leaderGone = true;
    becomeFollower(core, core.term, null);
    return;
  }
  if (!hearsQuorum(core)) {
    becomeFollower(core, core.term, null);
    return;
  }
  tickStillness(core, elapsedMs);
  if (shouldStepAside(core)) {
    becomeFollower(core, core.term, null);
    // This member has the longest log, so it would win the election if it took part.
    core.abstainsMs = STILL_TIMEOUTS * limits.electionTimeoutMs;
    return;
  }
  offerToMakeWay(core, elapsedMs);
  tickTransfer(core, elapsedMs);
  for (const [peer, progress] of core.progress) {
    progress.sinceAppendMs += elapsedMs;
    progress.tickSnapshot(elapsedMs, limits);
    if (progress.state === 'snapshot' && progress.sinceOfferMs >= limits.snapshotRetryMs)
      offerSnapshot(core, peer, progress);
  }
  if (core.heartbeatElapsedMs >= limits.heartbeatMs) sendHeartbeats(core);
}

/**
 * Whether a quorum replied within an election timeout. If not, the leader steps down (thesis, section 6.2).
 */
function hearsQuorum(core: CoreState): boolean {
  return isQuorum(
    core.log.configuration,
    (id) => id === core.id || core.progress.get(id)?.isActive(core.limits) === true,
  );
}

/** Counts the time for each peer that lacks entries. A peer that is away starts again when it returns. */
function tickStillness(core: CoreState, elapsedMs: number): void {
  for (const [peer, progress] of core.progress) {
    const isWaiting = progress.match < core.log.lastIndex && !progress.lost && !core.downPeers.has(peer);
    if (!isWaiting) progress.stillMs = progress.sends = 0;
    else if (progress.isActive(core.limits)) progress.stillMs += elapsedMs;
  }
}

/**
 * Whether heartbeats pass but entries do not, as with a wrong MTU. No quorum may be left without the peers that are
 * stuck, and the others must be enough to elect a leader. If they are not, this leader is still the best there is,
 * because it renews the leases.
 */
function shouldStepAside({ id: self, log, progress, limits }: CoreState): boolean {
  if (log.commitIndex === log.lastIndex) return false;
  const isActive = (id: MemberId): boolean => progress.get(id)?.isActive(limits) === true;
  const mayStore = (id: MemberId): boolean => id === self || progress.get(id)?.isStuck(limits) === false;
  return !isQuorum(log.configuration, mayStore) && isQuorum(log.configuration, isActive);
}

/**
 * Lets the peers replace a leader whose only quorum is stuck. It cannot know whether a silent peer is dead, or reaches the stuck
 * ones and could form a quorum with them. So it renews the leases on, and leaves the answer to their pre-votes.
 */
function offerToMakeWay(core: CoreState, elapsedMs: number): void {
  const { id: self, log, progress, limits } = core;
  const stores = (id: MemberId): boolean =>
    id === self || (progress.get(id)?.isActive(limits) === true && !progress.get(id)!.isStuck(limits));
  const isStuck = log.commitIndex < log.lastIndex && !isQuorum(log.configuration, stores);
  // With the longest log, this member would win again if their first election failed.
  if (isStuck) core.abstainsMs = OFFER_TIMEOUTS * limits.electionTimeoutMs;
  core.nextOfferMs = isStuck ? core.nextOfferMs - elapsedMs : 0;
  if (!isStuck || core.nextOfferMs > 0) return;
  core.nextOfferMs = limits.electionTimeoutMs;
  for (const peer of progress.keys()) core.send(peer, { type: 'mayReplace' });
}

/**
 * Whether the leader has open sockets to a quorum. A socket counts as open until one reconnect has failed.
 */
export function hasQuorumOfSockets(core: CoreState): boolean {
  return isQuorum(core.log.configuration, (id) => id === core.id || !core.downPeers.has(id));
}

/**
 * Starts a leadership transfer (thesis, section 3.10).
 * @returns the reason for a refusal, or null if it started
 */
export function startTransfer(core: CoreState, to: MemberId): string | null {
  if (to === core.id) return `${to} is already the leader`;
  if (!isVoter(core.log.configuration, to)) return `${to} is not a voter`;
  if (core.transfer !== null) return `a transfer to ${core.transfer.to} is under way`;
  if (core.downPeers.has(to)) return `${to} is not connected`;
  core.transfer = { to, elapsedMs: 0, asked: false };
  return null;
}

/** Tells the target to campaign once it has the whole log. */
export function advanceTransfer(core: CoreState): void {
  const { transfer } = core;
  if (transfer === null || transfer.asked) return;
  if (core.progress.get(transfer.to)?.match !== core.log.lastIndex) return;
  transfer.asked = true;
  const { lastIndex } = core.log;
  core.send(transfer.to, { type: 'timeoutNow', lastIndex, round: core.leaderReads.round });
}

/** Gives up a transfer after one election timeout, so that writes resume (hazard 28). */
function tickTransfer(core: CoreState, elapsedMs: number): void {
  if (core.transfer === null) return;
  core.transfer.elapsedMs += elapsedMs;
  if (core.transfer.elapsedMs >= core.limits.electionTimeoutMs) core.transfer = null;
}
