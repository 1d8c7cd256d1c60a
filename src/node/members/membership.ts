import {
  RaftError,
  type Configuration,
  type ConfigurationChange,
  type RaftNode,
  type RaftStatus,
} from '../../../raft/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { EvenkeelError, notFound } from '../../errors.ts';
import { ownValue } from '../../platform/encoding/own-value.ts';
import type { ControlNode } from '../control-node.ts';
import type { Logger } from '../../platform/logging/logger.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { fromRaft } from '../errors.ts';
import type { Applicant, MemberChange, MemberChanged } from '../services.ts';
import { sleep } from '../../platform/waits.ts';
import { recordInHistory } from './group-history.ts';
import { transfer } from './transfer.ts';

const EVENTS = {
  add: 'member_added',
  promote: 'member_promoted',
  remove: 'member_removed',
  replace: 'member_replaced',
  update: 'member_updated',
} as const;

/** The most members of a group. Each further member slows every write. */
export const MAX_GROUP_MEMBERS = 15;

/** The policy `rejoinLost: auto` takes a member back after it has waited this long, ms. */
export const REJOIN_AFTER_MS = 60_000;
const POLL_FOR_LOST_EVERY_MS = 5_000;

interface Parts {
  readonly node: ControlNode;
  readonly raft: RaftNode;
  readonly clock: Clock;
  readonly applicants: () => readonly Applicant[];
  /** Returns the former applicants that the group has just let in. */
  readonly newcomers: () => readonly string[];
  /**
   * Returns the address at which this node reaches a member now, or `null` if the member is not connected.
   * For this node it is its own address.
   */
  readonly runsAt: (id: string) => string | null;
}

/** Pause before another try when no leader takes a change, ms. */
const RETRY_MS = 50;

/**
 * Asks the leader to change the group, and retries with the next leader after a hand-over. It works on any
 * node.
 */
export async function askForChange(
  { node, clock }: Pick<Parts, 'node' | 'clock'>,
  change: MemberChange,
  givenMs: number,
): Promise<MemberChanged> {
  const expiresAt = clock.now() + givenMs;
  for (;;) {
    const deadlineMs = Math.max(1, expiresAt - clock.now());
    try {
      return await node.askLeader('member.change', { ...change, deadlineMs }, deadlineMs);
    } catch (error) {
      const isOver = !(error instanceof EvenkeelError) || error.code !== 'no_leader';
      if (isOver || clock.now() + RETRY_MS >= expiresAt) throw error;
    }
    await sleep(clock, RETRY_MS);
  }
}

/** Serves `member.change` on the leader. */
export function serveMembership(parts: Parts): void {
  parts.node.serve('member.change', ({ deadlineMs, ...change }) =>
    changeMembers(parts, change, parts.clock.now() + deadlineMs),
  );
}

/**
 * Takes back members that lost their data directories while this node leads, if the policy says so.
 * @returns a function that ends this
 */
export function rejoinLostMembers(parts: Parts, logger: Logger): () => void {
  const { node, raft, clock, applicants } = parts;
  const rejoinIfDue = async (): Promise<void> => {
    const { members } = raft.status().configuration;
    const lost = applicants().find(
      ({ id, sinceMs }) => Object.hasOwn(members, id) && clock.now() - sinceMs >= REJOIN_AFTER_MS,
    );
    if (lost === undefined || node.state.policy.rejoinLost !== 'auto' || !raft.state.noopApplied) return;
    const { id } = lost;
    try {
      await changeMembers(parts, { action: 'replace', id }, clock.now() + POLL_FOR_LOST_EVERY_MS);
      logger.warn({ member: id }, 'took back a member that had lost its data directory');
    } catch (error) {
      logger.warn({ member: id, error: String(error) }, 'could not take back a member without its data');
    }
  };
  let timer = clock.setTimeout(again, POLL_FOR_LOST_EVERY_MS);
  function again(): void {
    timer = clock.setTimeout(again, POLL_FOR_LOST_EVERY_MS);
    unawaited(rejoinIfDue());
  }
  return () => clock.clearTimeout(timer);
}

async function changeMembers(parts: Parts, change: MemberChange, expiresAt: number): Promise<MemberChanged> {
  const { raft, clock, newcomers } = parts;
  try {
    // The barrier is needed because a new leader may change nothing before the first entry of its term is
    // committed.
    await raft.readBarrier(expiresAt, false);
    const status = raft.status();
    if (status.role !== 'leader')
      throw new EvenkeelError('no_leader', `${status.id} is not the leader`, { leader: status.leaderId });
    const isOwn = change.action === 'remove' && change.id === status.id;
    if (isOwn && status.configuration.voters.length > 1) {
      const { to } = await transfer(parts, { to: null, deadlineMs: expiresAt - clock.now() });
      throw new EvenkeelError('no_leader', `${status.id} has handed over to ${to}: retry`, { leader: to });
    }
    // Only a newcomer that is still a learner marks a retry. One that already votes may have lost its data
    // again, and must first wait as an applicant.
    const isNew = newcomers().includes(change.id) && status.configuration.learners.includes(change.id);
    const isRetry = change.action === 'replace' && isNew;
    const wanted = isRetry ? null : decideChange(change, status, parts);
    const configuration =
      wanted === null ? status.configuration : await raft.changeConfiguration([wanted], expiresAt);
    if (wanted !== null) recordInHistory(parts.node, EVENTS[change.action], change.id, change.by);
    return { id: change.id, changed: wanted !== null, warning: warningOf(configuration) };
  } catch (error) {
    if (error instanceof EvenkeelError) throw error;
    // The refusal gets a code that is not retriable, since a retry would be refused again.
    if (error instanceof RaftError && error.code === 'refused')
      throw new EvenkeelError('refused', error.message);
    throw fromRaft(error);
  }
}

/**
 * Returns the change to the configuration; `null` if it is already so.
 * @throws EvenkeelError `not_found`, `refused` or `limit_exceeded`, with what to do
 */
function decideChange(
  change: MemberChange,
  { configuration, progress, id: self }: RaftStatus,
  { applicants, runsAt }: Parts,
): ConfigurationChange | null {
  const { id } = change;
  const { members, voters, removed } = configuration;
  const record = ownValue(members, id);
  const applicant = applicants().find((each) => each.id === id);
  if (change.action === 'add') return planAddition(change, configuration, applicant);
  if (record === undefined) {
    if (change.action === 'remove' && removed.includes(id)) return null;
    const known = Object.keys(members).sort().join(', ');
    throw notFound('member', id, `the members are ${known}`);
  }
  switch (change.action) {
    case 'promote':
      return voters.includes(id) ? null : { type: 'addVoter', id, record: { ...record, promote: true } };
    case 'remove':
      return { type: 'remove', id };
    case 'update': {
      const { address } = change;
      if (address === record.address) return null;
      // The check is skipped if the member already runs at that address, so that two members which have
      // swapped addresses can be updated in turn.
      if (runsAt(id) !== address) checkAddress(configuration, id, address);
      return { type: 'update', id, record: { ...record, address } };
    }
    case 'replace': {
      if (id === self || progress[id]?.active === true)
        throw new EvenkeelError('refused', `${id} runs and has its data: there is nothing to replace`);
      if (applicant === undefined) {
        const text = `${id} is not running on a new data directory: start it with an empty one, then run this again`;
        throw new EvenkeelError('not_found', text);
      }
      const { directory, address } = applicant;
      const promote = voters.includes(id) || record.promote;
      return { type: 'addLearner', id, record: { directory, address, promote } };
    }
  }
}

function planAddition(
  { id, address, promote }: Extract<MemberChange, { action: 'add' }>,
  configuration: Configuration,
  applicant: Applicant | undefined,
): ConfigurationChange | null {
  const { members, learners } = configuration;
  const record = ownValue(members, id);
  if (record !== undefined) {
    if (applicant === undefined) {
      const isLeft = promote && !record.promote && learners.includes(id);
      return isLeft ? { type: 'update', id, record: { ...record, promote } } : null;
    }
    const text = `${id} is a member that has lost its data directory: run \`evenkeel member replace ${id}\``;
    throw new EvenkeelError('refused', text);
  }
  if (Object.keys(members).length >= MAX_GROUP_MEMBERS)
    throw new EvenkeelError('limit_exceeded', `a group has at most ${MAX_GROUP_MEMBERS} members`);
  if (applicant === undefined) {
    throw new EvenkeelError(
      'not_found',
      `${id} does not run yet: start it on an empty directory with \`evenkeel serve --node-id ${id} ` +
        '--initial-cluster-state existing`, with itself and a member in --members, then run this again. If it runs, ' +
        'its log says why it is refused',
    );
  }
  const place = address ?? applicant.address;
  checkAddress(configuration, id, place);
  return {
    type: 'addLearner',
    id,
    record: { directory: applicant.directory, address: place, promote },
  };
}

function checkAddress({ members }: Configuration, id: string, address: string): void {
  const other = Object.entries(members).find(([member, at]) => member !== id && at.address === address);
  if (other !== undefined) throw new EvenkeelError('refused', `${address} is the address of ${other[0]}`);
}

/**
 * Returns a warning about a group with one voter or an even number of them. Learners that will be promoted
 * count as voters, since an operator adds them one by one.
 */
function warningOf({ voters, learners, members }: Configuration): string | null {
  const count = voters.length + learners.filter((id) => members[id]?.promote === true).length;
  if (count === 1)
    return 'a single voter: if it fails, nothing can be written, and its disk has the only copy';
  if (count % 2 === 0) return `${count} voters survive no more failures than ${count - 1}: add or remove one`;
  return null;
}
