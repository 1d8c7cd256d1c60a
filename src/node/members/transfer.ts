import { RaftError, type RaftNode } from '../../../raft/index.ts';
import type { Clock } from '../../platform/clock.ts';
import type { ControlNode } from '../control-node.ts';
import type { TransferParams, Transferred } from '../services.ts';
import { EvenkeelError, notFound } from '../../errors.ts';
import { logGiveUp, timedOut } from '../../platform/give-up.ts';
import type { Logger } from '../../platform/logging/logger.ts';
import { fromRaft } from '../errors.ts';

/** How long a stopping node tries to transfer its leadership, ms. */
const STOP_HAND_OVER_MS = 2_000;

interface Parts {
  readonly raft: RaftNode;
  readonly clock: Clock;
}

/** Serves `raft.transfer`. The admin method has checked the parameters. */
export function serveTransfer(node: ControlNode, parts: Parts): void {
  node.serve('raft.transfer', async (params) => transfer(parts, params));
}

/**
 * Transfers the leadership from this node and waits until the other member is the leader. After a failure this node is still
 * the leader and accepts writes again.
 *
 * @throws EvenkeelError `not_found` (no such member), `refused` (the member is the leader already, is a learner, is not
 *   connected or did not take over in time), `no_leader` (this node is not the leader) or `deadline_exceeded`
 */
export async function transfer(
  { raft, clock }: Parts,
  { to, deadlineMs }: TransferParams,
): Promise<Transferred> {
  const { id: from, role, leaderId } = raft.status();
  if (role !== 'leader')
    throw new EvenkeelError('no_leader', `${from} is not the leader`, { leader: leaderId });
  const target = to ?? successors(raft)[0];
  if (target === undefined) throw new EvenkeelError('refused', `${from} is not connected to any other voter`);
  checkMember(raft, target);
  try {
    await raft.transferLeadership(target, clock.now() + deadlineMs);
  } catch (error) {
    // The refusal gets a code that is not retriable, since a retry would be refused again.
    if (error instanceof RaftError && error.code === 'refused') {
      throw new EvenkeelError('refused', error.message);
    }
    throw fromRaft(error);
  }
  const now = raft.status();
  if (now.leaderId !== target) {
    throw new EvenkeelError('refused', `${now.leaderId} was elected instead of ${target}`);
  }
  return { from, to: target, term: now.term };
}

function checkMember(raft: RaftNode, member: string): void {
  const { voters, outgoing, learners, learnersNext } = raft.status().configuration;
  if ([...voters, ...outgoing].includes(member)) return;
  if ([...learners, ...learnersNext].includes(member)) {
    throw new EvenkeelError('refused', `${member} is a learner: only a voter can lead`);
  }
  const members = [...voters, ...learners].join(', ');
  throw notFound('member', member, `the members are ${members}`);
}

/** The connected voters, those with the longest log first. */
export function successors(raft: RaftNode): string[] {
  const { progress, configuration } = raft.status();
  return Object.entries(progress)
    .filter(([id, peer]) => configuration.voters.includes(id) && peer.active && !peer.lost)
    .sort(([a, x], [b, y]) => y.match - x.match || (a < b ? -1 : 1))
    .map(([id]) => id);
}

/**
 * Transfers the leadership before this node stops or its disk fails, so that writes need not wait for an
 * election.
 *
 * @param candidates The members to try, in this order. Default: all connected voters.
 * @returns The error that it has logged if every attempt has failed, and otherwise `null`.
 */
export async function handOver(
  parts: Parts,
  logger: Logger,
  candidates = successors(parts.raft),
): Promise<EvenkeelError | null> {
  const { raft, clock } = parts;
  const beganAt = clock.now();
  const { id, role, term } = raft.status();
  if (role !== 'leader' || candidates.length === 0) return null;
  const reasons: string[] = [];
  for (const to of candidates) {
    const deadlineMs = beganAt + STOP_HAND_OVER_MS - clock.now();
    if (deadlineMs <= 0 || raft.status().role !== 'leader') break;
    try {
      await transfer(parts, { to, deadlineMs });
      logger.info({ term, to }, 'handed the leadership over');
      return null;
    } catch (error) {
      logger.warn({ term, to, error: String(error) }, 'could not hand the leadership over');
      reasons.push(`${to}: ${String(error)}`);
    }
  }
  if ((raft.status().leaderId ?? id) !== id) return null;
  const wait = {
    until: 'another member leads',
    undone: `${id} has not handed the Raft leadership over`,
    reasons,
    afterwards: `once ${id} stops, writes wait for an election`,
  };
  const error = timedOut(wait, Math.round(clock.now() - beganAt));
  logGiveUp(logger, error);
  return error;
}
