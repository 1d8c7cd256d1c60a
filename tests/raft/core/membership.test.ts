import { describe, expect, test } from 'vitest';
import type { Configuration, ConfigurationChange } from '../../../raft/index.ts';
import { diskOf, groupOf, recordOf } from '../support/core-cluster.ts';
import { has, OneCore, THREE } from '../support/one-core.ts';

const WITH_LEARNER: Configuration = {
  ...THREE,
  learners: ['d'],
  members: { ...THREE.members, d: recordOf('d') },
};
const WITH_FUTURE_VOTER: Configuration = {
  ...groupOf(['a', 'b', 'c', 'd']),
  voters: THREE.voters,
  learners: ['d'],
};

const change = (b: OneCore, ...changes: ConfigurationChange[]) =>
  b.act((core) => core.proposeConfiguration(changes));
const votersOf = (b: OneCore): string => b.core.log.configuration.voters.join('');

describe('a change of members', () => {
  test.each<[ConfigurationChange, RegExp]>([
    [{ type: 'addLearner', id: 'x' }, /x is not a member/],
    [{ type: 'update', id: 'x', record: recordOf('x') }, /x is not a member/],
    [{ type: 'update', id: 'a', record: recordOf('a', 'new') }, /a has another data directory/],
    [{ type: 'addVoter', id: 'd', record: recordOf('d', 'new') }, /d has another data directory/],
  ])('is refused: %j', (wanted, text) => {
    const b = OneCore.leader({ configuration: WITH_LEARNER });
    expect(() => change(b, { type: 'update', id: 'c' }, wanted)).toThrow(text);
  });

  test('may name a voter as a voter again', () => {
    const b = OneCore.leader();
    change(b, { type: 'addVoter', id: 'a' });
    expect([votersOf(b), b.core.log.configurationIndex]).toEqual(['abc', 3]);
  });

  test('counts a voter whose socket is closed as out of reach, though it replied a moment ago', () => {
    const b = OneCore.leader();
    b.act((core) => core.peerDown('c'));
    expect(() => change(b, { type: 'remove', id: 'a' })).toThrow('the new voters c cannot be reached');
  });

  test('keeps what the leader knows of the members that stay', () => {
    const b = OneCore.leader();
    change(b, { type: 'remove', id: 'c' });
    expect(Object.entries(b.core.progress())).toMatchObject([['a', { state: 'replicate', match: 2 }]]);
  });

  test('of several voters leaves the joint configuration only when that is committed', () => {
    const b = OneCore.leader({ configuration: WITH_LEARNER });
    change(b, { type: 'addVoter', id: 'd' }, { type: 'addLearner', id: 'c' });
    b.hear('d', has(3));
    expect(b.core.log.configuration).toMatchObject({
      outgoing: ['a', 'b', 'c'],
      learners: [],
      learnersNext: ['c'],
    });
    b.hear('c', has(3));
    expect(b.core.log.configuration).toMatchObject({ outgoing: [], learners: ['c'], learnersNext: [] });
  });

  test('promotes a learner that has what was committed at the last heartbeat, and not one that has less', () => {
    const b = OneCore.leader({ configuration: WITH_LEARNER });
    b.propose(1, 1);
    b.hear('a', has(3));
    b.tick(100);
    b.hear('a', has(4));
    expect(() => change(b, { type: 'addVoter', id: 'd' })).toThrow('d has 2 of 4 committed entries');
    b.hear('d', has(3));
    change(b, { type: 'addVoter', id: 'd' });
    expect(votersOf(b)).toBe('abcd');
  });
});

describe('a learner that is to become a voter, and has caught up,', () => {
  /** Member d has not replied yet. */
  function waiting(): OneCore {
    const b = OneCore.elected({ configuration: WITH_FUTURE_VOTER });
    for (const index of [1, 2]) for (const id of ['a', 'c']) b.hear(id, has(index));
    b.tick(0);
    return b;
  }

  test.each<[string, (b: OneCore) => unknown, (b: OneCore) => unknown]>([
    [
      'a transfer of the leadership has ended',
      (b) => b.act((core) => core.transfer('a')),
      (b) => b.act((core) => core.abortTransfer()),
    ],
    [
      'another change is committed',
      (b) => change(b, { type: 'update', id: 'a' }),
      (b) => b.hear('a', has(3)),
    ],
    [
      'the new voters have a quorum in reach',
      (b) => ['a', 'c'].map((id) => b.act((core) => core.peerDown(id))),
      (b) => b.act((core) => core.peerUp('a', 'boot')),
    ],
  ])('waits until %s', (_, begin, end) => {
    const b = waiting();
    begin(b);
    b.hear('d', has(2));
    expect(votersOf(b)).toBe('abc');
    end(b);
    expect(votersOf(b)).toBe('abcd');
  });

  test('waits until the first entry of the term is committed', () => {
    const snapshot = { meta: { index: 5, term: 1, configuration: WITH_FUTURE_VOTER }, bytes: 1, crc: 0 };
    const b = OneCore.elected({
      disk: { hardState: { term: 1, votedFor: null, commit: 5 }, snapshot, entries: [] },
    });
    b.hear('d', has(6));
    expect(votersOf(b)).toBe('abc');
    b.hear('a', has(6));
    expect(votersOf(b)).toBe('abcd');
  });
});

test('a new leader does not promote a learner that lacks entries of earlier terms, even before its first heartbeat', () => {
  const b = OneCore.elected({ configuration: WITH_FUTURE_VOTER, disk: diskOf([1, 1, 1], 1, 3) });
  for (const [id, index] of [
    ['d', 2],
    ['a', 5],
  ] as const)
    b.hear(id, has(index));
  expect([b.core.log.commitIndex, votersOf(b)]).toEqual([5, 'abc']);
});

test('a member may get another address, as long as it keeps its directory', () => {
  const b = OneCore.leader();
  change(b, { type: 'update', id: 'a', record: { ...recordOf('a'), address: 'a:2' } });
  expect(b.core.log.configuration.members['a']?.address).toBe('a:2');
});

test('a leader that has removed itself steps down exactly when that is committed, and first tells its peers', () => {
  const b = OneCore.leader();
  change(b, { type: 'remove', id: 'b' });
  b.hear('a', has(3));
  expect(b.core.role).toBe('leader');
  expect(b.hear('c', has(3))).toEqual(['a', 'c'].map((id) => `${id} append term=1 prev=3@1 commit=3 []`));
  expect(b.core.role).toBe('follower');
});
