import { describe, expect, it } from 'vitest';
import { RaftError, type RaftNode, type RaftState } from '../../../raft/index.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { LocalNode, serveSnapshot, type Applicant, type PeerCaller } from '../../../src/node/index.ts';
import type { LocalNodeOptions } from '../../../src/node/local-node.ts';
import { SILENT_LOGGER } from '../../../src/platform/logging/logger.ts';
import { groupOf } from '../../raft/support/core-cluster.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

/** Node a, over a Raft node whose state the test sets and whose requests fail. */
function local() {
  const clock = new VirtualClock();
  const status = {
    role: 'follower',
    leaderId: 'b' as string | null,
    caughtUp: true,
    configuration: groupOf(['c', 'a', 'b']),
  };
  const script = { failure: new RaftError('deadlineExceeded', 'too late'), answer: '{}' };
  const calls: unknown[][] = [];
  let follow: (state: RaftState) => void = () => {};
  const fail = (): Promise<never> => Promise.reject(script.failure);
  const raft = {
    status: () => status,
    onState: (listener: typeof follow) => (follow = listener),
    readBarrier: (deadlineMs: number, waitsForApply = true) => (
      calls.push([deadlineMs - clock.now(), waitsForApply]),
      fail()
    ),
    propose: (_: Uint8Array, deadlineMs: number) => (calls.push([deadlineMs - clock.now()]), fail()),
    snapshotNow: fail,
  } as unknown as RaftNode;
  const applicants: Applicant[] = [];
  const peers: PeerCaller = {
    applicants,
    serve: () => {},
    call: async (peer, method, params, deadlineMs) => (
      calls.push([peer, method, Buffer.from(params).toString(), deadlineMs]),
      Buffer.from(script.answer)
    ),
  };
  const parts = { nodeId: 'a', clock, raft, peers, state: { timeMs: 500 }, logger: SILENT_LOGGER };
  const node = new LocalNode(parts as unknown as LocalNodeOptions);
  const become = (term: number, leaderId: string | null, noopApplied = false): void =>
    follow({ role: leaderId === 'a' ? 'leader' : 'follower', term, leaderId, noopApplied });
  return { clock, raft, node, status, script, calls, applicants, become };
}

it('cluster time runs only while a leader is established, and goes on if that member leads the next term too', () => {
  const { clock, node, become } = local();
  const steps = [
    [1, 'a', false],
    [1, 'a', true],
    [1, 'a', true],
    [2, 'a', true],
    [3, 'b', false],
  ] as const;
  const seen = steps.map(([term, leaderId, noopApplied]) => {
    become(term, leaderId, noopApplied);
    clock.jump(10.6);
    return [node.leadership().established, node.clusterTimeMs()];
  });
  expect(seen).toEqual([
    [false, 500],
    [true, 510],
    [true, 521],
    [true, 531],
    [false, 500],
  ]);
});

it('a listener hears each change of leadership from the next one on, until it unsubscribes', () => {
  const { node, become } = local();
  const heard: string[] = [];
  const stop = node.onLeadership(({ term }) => {
    heard.push(`first ${term} ${node.leadership().term}`);
    stop();
    node.onLeadership((later) => heard.push(`second ${later.term}`));
  });
  for (const term of [1, 2]) become(term, 'b');
  expect(heard).toEqual(['first 1 1', 'second 2']);
});

describe('the status of a node', () => {
  it.each([
    ['preCandidate', {}, 'candidate'],
    ['follower', { voters: ['b', 'c'] }, 'learner'],
    ['leader', { voters: ['b', 'c'], outgoing: ['a'] }, 'leader'],
  ])('shows a %s in the group %j as %s', (role, roles, shown) => {
    const { node, status } = local();
    Object.assign(status, { role, configuration: { ...status.configuration, ...roles } });
    const members = ['a', 'b', 'c'].map((id) => ({
      id,
      address: `${id}:1`,
      directory: id,
      voter: id !== 'a' || shown !== 'learner',
    }));
    expect(node.raftStatus()).toMatchObject({ role: shown, members });
  });

  it.each([
    [true, 'b', true],
    [false, 'b', false],
    [true, null, false],
  ])('if it has caught up (%s) and knows the leader %s, is ready: %s', (caughtUp, leaderId, ready) => {
    const { node, status } = local();
    Object.assign(status, { caughtUp, leaderId });
    expect(node.raftStatus().ready).toBe(ready);
  });

  it('says how long each applicant has waited, and whether it is a member', () => {
    const { clock, node, applicants } = local();
    for (const id of ['b', 'x']) applicants.push({ id, directory: 'new', address: id, sinceMs: clock.now() });
    clock.jump(40.6);
    expect(node.raftStatus().applicants).toMatchObject([
      { isMember: true, waitingMs: 41 },
      { isMember: false, waitingMs: 41 },
    ]);
  });
});

it('a read waits for its entries and a confirmation of the leader does not; neither has an unknown outcome', async () => {
  const { node, script, calls, become } = local();
  become(1, 'b');
  const late = await node.readBarrier(300).catch(({ code, data }: EvenkeelError) => [code, data]);
  expect(late).toEqual(['deadline_exceeded', {}]);
  script.failure = new RaftError('overloaded', 'too many');
  await expect(node.confirmLeadership(200)).rejects.toMatchObject({ code: 'overloaded' });
  expect(calls).toEqual([
    [300, true],
    [200, false],
  ]);
});

it('a proposal that fails is reported with its code, and not as committed', async () => {
  const { node, calls, become } = local();
  const heard: unknown[] = [];
  node.activity.on('proposed', (ending) => heard.push(ending)).on('committed', (ms) => heard.push(ms));
  become(1, 'a', true);
  await expect(node.propose({ type: 'openSession' }, { deadlineMs: 300 })).rejects.toBeInstanceOf(
    EvenkeelError,
  );
  expect([heard, calls]).toEqual([['deadline_exceeded'], [[300]]]);
});

it('a call goes to the member that it names, with its deadline, and an answer must be JSON', async () => {
  const { node, raft, script, calls } = local();
  serveSnapshot(node, raft);
  await expect(node.askMember('a', 'raft.snapshot', {}, 300)).rejects.toMatchObject({
    code: 'deadline_exceeded',
  });
  script.answer = '{';
  await expect(node.askMember('c', 'node.audit', { after: 1, limit: 2 }, 300)).rejects.toMatchObject({
    code: 'protocol_error',
  });
  expect(calls).toEqual([['c', 'node.audit', '{"after":1,"limit":2}', 300]]);
});

it('a proposal that the leader has committed is reported with the time that it took', async () => {
  const { clock, raft, node, become } = local();
  const times: number[] = [];
  node.activity.on('committed', (ms) => times.push(ms));
  raft.propose = async () => (clock.jump(7), { index: 1, term: 1, result: null });
  become(1, 'a', true);
  await node.propose({ type: 'openSession' }, { deadlineMs: 300 }).catch(() => {});
  expect(times).toEqual([7]);
});
