import { describe, expect, it } from 'vitest';
import { RaftError } from '../../../../raft/index.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import type { ControlNode } from '../../../../src/node/index.ts';
import {
  askForChange,
  MAX_GROUP_MEMBERS,
  REJOIN_AFTER_MS,
  rejoinLostMembers,
  serveMembership,
} from '../../../../src/node/members/membership.ts';
import { groupOf, recordOf } from '../../../raft/support/core-cluster.ts';
import { outcomeOf } from '../../../raft/support/outcome.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { peerOf, ScriptedLeader } from '../../../support/fakes/scripted-raft.ts';
import type { MemberChange } from '../../../../src/node/services.ts';

const add = (id: string, promote = true, address: string | null = null): MemberChange => ({
  action: 'add',
  id,
  address,
  promote,
});

/** The leader of a, b and c, and of the learner l. Member c is silent. These processes wait with a new directory. */
function leader(...waiting: string[]) {
  const a = new ScriptedLeader();
  const { members, ...roles } = a.status.configuration;
  a.status.configuration = {
    ...roles,
    learners: ['l'],
    removed: ['gone'],
    members: { ...members, l: recordOf('l') },
  };
  a.status.progress = { b: peerOf(), c: peerOf({ active: false }) };
  a.waiting.push(
    ...waiting.map((id) => ({ id, directory: 'new', address: `${id}:2`, sinceMs: a.clock.now() })),
  );
  serveMembership(a);
  return {
    a,
    change: (wanted: MemberChange) => a.call('member.change', { ...wanted, by: 'ann', deadlineMs: 700 }),
  };
}

describe('a change of members', () => {
  const learner = (id: string, address: string, promote: boolean) => ({
    type: 'addLearner',
    id,
    record: { directory: 'new', address, promote },
  });

  it.each<[MemberChange, object, string, RegExp | null]>([
    [add('d'), learner('d', 'd:2', true), 'member_added', /^4 voters survive no more failures than 3/],
    [add('d', false, 'd:3'), learner('d', 'd:3', false), 'member_added', null],
    [
      { action: 'promote', id: 'l' },
      { type: 'addVoter', id: 'l', record: { ...recordOf('l'), promote: true } },
      'member_promoted',
      /^4 voters/,
    ],
    [{ action: 'remove', id: 'b' }, { type: 'remove', id: 'b' }, 'member_removed', /^2 voters/],
    [
      { action: 'update', id: 'l', address: 'l:3' },
      { type: 'update', id: 'l', record: { ...recordOf('l'), address: 'l:3' } },
      'member_updated',
      null,
    ],
    [{ action: 'replace', id: 'c' }, learner('c', 'c:2', true), 'member_replaced', null],
    [{ action: 'replace', id: 'l' }, learner('l', 'l:2', false), 'member_replaced', null],
  ])(
    '%j reaches Raft and the history, and warns of an even number of voters',
    async (wanted, expected, event, warning) => {
      const { a, change } = leader('c', 'd', 'l');
      expect(await change(wanted)).toEqual({
        id: wanted.id,
        changed: true,
        warning: warning && expect.stringMatching(warning),
      });
      expect(a.asked).toEqual([[expected, 700]]);
      expect(a.proposed).toEqual([
        [
          { type: 'noteGroup', event, member: wanted.id, term: 3 },
          { deadlineMs: 10_000, inTerm: 3, by: 'ann' },
        ],
      ]);
    },
  );

  it.each<MemberChange>([
    add('b'),
    add('l', false),
    { action: 'update', id: 'b', address: 'b:1' },
    { action: 'remove', id: 'gone' },
  ])('%j that is made already is not written', async (wanted) => {
    const { a, change } = leader();
    expect([await change(wanted), a.asked, a.proposed]).toEqual([
      { id: wanted.id, changed: false, warning: null },
      [],
      [],
    ]);
  });

  it.each<[MemberChange, string, string]>([
    [add('d', true, 'b:1'), 'refused', 'b:1 is the address of b'],
    [{ action: 'replace', id: 'a' }, 'refused', 'a runs and has its data'],
    [{ action: 'replace', id: 'c' }, 'not_found', 'c is not running on a new data directory'],
    [{ action: 'remove', id: 'x' }, 'not_found', 'no member named x'],
    [{ action: 'remove', id: 'constructor' }, 'not_found', 'no member named constructor'],
    [{ action: 'promote', id: 'gone' }, 'not_found', 'no member named gone'],
  ])('%j is refused with %s', async (wanted, code, text) => {
    await expect(leader('a', 'd').change(wanted)).rejects.toMatchObject({
      code,
      message: expect.stringContaining(text),
    });
  });

  it.each([
    ['refused', 'refused'],
    ['notLeader', 'no_leader'],
  ] as const)('that Raft ends with %s fails with %s, and is not in the history', async (raftCode, code) => {
    const { a, change } = leader();
    a.onChange = () => {
      throw new RaftError(raftCode, 'not now');
    };
    await expect(change({ action: 'remove', id: 'b' })).rejects.toMatchObject({ code, message: 'not now' });
    expect(a.proposed).toEqual([]);
  });

  it('is judged only after a quorum has confirmed the leader', async () => {
    const { a, change } = leader();
    a.onBarrier = () => a.onTransfer('b');
    await expect(change(add('b'))).rejects.toMatchObject({ code: 'no_leader', data: { leader: 'b' } });
  });

  it('lets a removed id return', async () => {
    expect(await leader('gone').change(add('gone'))).toMatchObject({ changed: true });
  });

  it('may fill the group, and not exceed it', async () => {
    const { a, change } = leader('d');
    const ids = Array.from({ length: MAX_GROUP_MEMBERS }, (_, at) => `n${at}`);
    a.status.configuration = groupOf(ids.slice(1));
    expect(await change(add('d'))).toMatchObject({ changed: true });
    a.status.configuration = groupOf(ids);
    await expect(change(add('d'))).rejects.toMatchObject({ code: 'limit_exceeded' });
  });

  it('that leaves a single voter warns of it, and the leader of two hands over before it is removed', async () => {
    const { a, change } = leader();
    a.status.configuration = groupOf(['a', 'b']);
    expect(await change({ action: 'remove', id: 'b' })).toMatchObject({
      warning: expect.stringMatching(/^a single voter/),
    });
    await expect(change({ action: 'remove', id: 'a' })).rejects.toMatchObject({
      code: 'no_leader',
      data: { leader: 'b' },
    });
    expect(a.asked.at(-1)).toEqual(['b', 700]);
  });

  it.each([
    ['c', false],
    ['l', true],
  ])('that replaces %s lets it vote again if it has voted, or was about to', async (id, promote) => {
    const { a, change } = leader(id);
    const { configuration } = a.status;
    a.status.configuration = {
      ...configuration,
      members: { ...configuration.members, [id]: { ...recordOf(id), promote } },
    };
    await change({ action: 'replace', id });
    expect(a.asked).toMatchObject([[{ record: { promote: true } }, 700]]);
  });

  it.each([
    ['b', false],
    ['l', true],
  ])('that adds %s again changes nothing if it votes, or is about to', async (id, promote) => {
    const { a, change } = leader();
    const { configuration } = a.status;
    a.status.configuration = {
      ...configuration,
      members: { ...configuration.members, [id]: { ...recordOf(id), promote } },
    };
    expect(await change(add(id))).toMatchObject({ changed: false });
  });

  it('that removes the only voter is left to Raft to refuse, without a hand-over', async () => {
    const { a, change } = leader();
    a.status.configuration = groupOf(['a']);
    await expect(change({ action: 'remove', id: 'a' })).rejects.toThrow('would remove all voters');
  });

  it('counts as a retry only if it replaces a learner that was let in a moment ago', async () => {
    const { a, change } = leader('c', 'l');
    a.admitted.push('c', 'l');
    const changes: MemberChange[] = [
      { action: 'replace', id: 'l' },
      { action: 'replace', id: 'c' },
      { action: 'remove', id: 'l' },
    ];
    expect(await Promise.all(changes.map(change))).toMatchObject([
      { changed: false },
      { changed: true },
      { changed: true },
    ]);
  });
});

it.each([
  ['no_leader', [150, 100, 50]],
  ['unavailable', [150]],
] as const)(
  'a change that ends with %s is tried again only for want of a leader, with the time that is left',
  async (code, expected) => {
    const clock = new VirtualClock();
    const deadlines: number[] = [];
    const askLeader = async (
      _: string,
      params: { deadlineMs: number },
      deadlineMs: number,
    ): Promise<never> => {
      deadlines.push(params.deadlineMs === deadlineMs ? deadlineMs : NaN);
      throw new EvenkeelError(code, 'not now');
    };
    const outcome = outcomeOf(
      askForChange({ node: { askLeader } as unknown as ControlNode, clock }, add('d'), 150),
    );
    await clock.advance(100);
    expect([deadlines, outcome.now]).toEqual([expected, code]);
  },
);

describe('with the policy to take lost members back, the leader', () => {
  function rejoining(...waiting: string[]) {
    const { a } = leader(...waiting);
    a.policy.rejoinLost = 'auto';
    return { a, stop: rejoinLostMembers(a, a.logger) };
  }

  it('waits exactly a minute, and takes back no stranger', async () => {
    const { a } = rejoining('stranger', 'c');
    await a.clock.advance(REJOIN_AFTER_MS - 1);
    expect(a.asked).toEqual([]);
    await a.clock.advance(1);
    expect(a.asked).toMatchObject([[{ type: 'addLearner', id: 'c' }, 5_000]]);
    expect(a.logged).toEqual(['warn: took back a member that had lost its data directory']);
  });

  it('logs a failure and tries again, until it is stopped', async () => {
    const { a, stop } = rejoining('b');
    await a.clock.advance(REJOIN_AFTER_MS + 5_000);
    stop();
    await a.clock.advance(10_000);
    expect(a.logged).toEqual([1, 2].map(() => 'warn: could not take back a member without its data'));
  });

  it('does nothing before the first entry of its term is applied', async () => {
    const { a } = rejoining('c');
    a.status.noopApplied = false;
    await a.clock.advance(REJOIN_AFTER_MS);
    expect([a.asked, a.logged]).toEqual([[], []]);
  });
});
