import { describe, expect, it } from 'vitest';
import { RaftError } from '../../../../raft/index.ts';
import { handOver, successors, transfer } from '../../../../src/node/members/transfer.ts';
import { groupOf } from '../../../raft/support/core-cluster.ts';
import { peerOf, ScriptedLeader } from '../../../support/fakes/scripted-raft.ts';

const failing = (code: RaftError['code']) => (): never => {
  throw new RaftError(code, 'it did not work');
};

it('the successors of a leader are the connected voters that have their data, by longest log and then by id', () => {
  const a = new ScriptedLeader();
  a.status.configuration = groupOf(['a', 'b', 'c', 'd', 'e', 'f']);
  a.status.progress = {
    c: peerOf(),
    b: peerOf(),
    d: peerOf({ match: 10 }),
    e: peerOf({ active: false }),
    f: peerOf({ lost: true }),
    learner: peerOf(),
  };
  expect(successors(a.raft)).toEqual(['d', 'b', 'c']);
});

describe('a transfer of the leadership', () => {
  it.each([
    [null, 'b'],
    ['c', 'c'],
  ])('to %s goes to %s, within its deadline, and tells the new term', async (to, target) => {
    const a = new ScriptedLeader();
    expect(await transfer(a, { to, deadlineMs: 700 })).toEqual({ from: 'a', to: target, term: 4 });
    expect(a.asked).toEqual([[target, 700]]);
  });

  it.each<[string, string | null, (a: ScriptedLeader) => unknown, object]>([
    ['from a follower', 'b', (a) => a.onTransfer('c'), { code: 'no_leader', data: { leader: 'c' } }],
    ['without a connected voter', null, (a) => (a.status.progress = {}), { code: 'refused' }],
    [
      'to a stranger',
      'x',
      () => {},
      { code: 'not_found', message: 'no member named x; the members are a, b, c' },
    ],
    [
      'to a learner',
      'x',
      (a) => (a.status.configuration = { ...a.status.configuration, learners: ['x'] }),
      { code: 'refused', message: expect.stringContaining('x is a learner') },
    ],
    ['that Raft refuses', 'b', (a) => (a.onTransfer = failing('refused')), { code: 'refused' }],
    [
      'that takes too long',
      'b',
      (a) => (a.onTransfer = failing('deadlineExceeded')),
      { code: 'deadline_exceeded' },
    ],
    [
      'that a third member wins',
      'b',
      (a) => (a.onTransfer = () => void (a.status.leaderId = 'c')),
      { code: 'refused', message: 'c was elected instead of b' },
    ],
  ])('%s fails', async (_, to, prepare, error) => {
    const a = new ScriptedLeader();
    prepare(a);
    await expect(transfer(a, { to, deadlineMs: 700 })).rejects.toMatchObject(error);
  });
});

describe('a leader that hands over', () => {
  it('stops at the first member that takes over', async () => {
    const a = new ScriptedLeader();
    await handOver(a, a.logger);
    await handOver(a, a.logger);
    expect([a.asked, a.logged]).toEqual([[['b', 2_000]], ['info: handed the leadership over']]);
  });

  it.each([
    [
      1_999,
      'leader',
      [
        ['b', 2_000],
        ['c', 1],
      ],
    ],
    [2_000, 'leader', [['b', 2_000]]],
    [0, 'follower', [['b', 2_000]]],
  ] as const)(
    'tries the next member within two seconds in all, while it leads: a failure after %i ms as %s',
    async (ms, role, asked) => {
      const a = new ScriptedLeader();
      a.onTransfer = () => {
        a.clock.jump(ms);
        a.status.role = role;
        failing('refused')();
      };
      const error = await handOver(a, a.logger);
      expect(error).toMatchObject({ code: 'deadline_exceeded', data: { until: 'another member leads' } });
      expect([a.asked, a.logged]).toEqual([
        asked,
        [...asked.map(() => 'warn: could not hand the leadership over'), `warn: ${error.message}`],
      ]);
    },
  );
});
