import { describe, expect, test } from 'vitest';
import type { MessageBody } from '../../../raft/core/state.ts';
import { encodeConfiguration } from '../../../raft/index.ts';
import { diskOf, groupOf } from '../support/core-cluster.ts';
import {
  append,
  FIVE,
  has,
  heartbeat,
  OneCore,
  snapshotAt,
  THREE,
  type OneCoreOptions,
} from '../support/one-core.ts';

const MOST = 2 ** 32 - 1;
const preVote = (lastIndex = 0, lastTerm = 0) => ({ type: 'preVote', lastIndex, lastTerm }) as const;
const vote = (lastIndex = 0, lastTerm = 0, transfer = false) =>
  ({ type: 'vote', lastIndex, lastTerm, transfer }) as const;
const preVoted = (granted = true) => ({ type: 'preVoteReply', granted }) as const;
const voted = (granted = true) => ({ type: 'voteReply', granted }) as const;

function preCandidate(options: OneCoreOptions = {}): OneCore {
  const b = new OneCore(options);
  b.timeout();
  return b;
}

function candidateOfFive(): OneCore {
  const b = preCandidate({ configuration: FIVE });
  for (const id of ['a', 'c']) b.hear(id, preVoted(), 1);
  return b;
}

describe('the election timer', () => {
  test.each([
    [0, 1_000],
    [MOST, 1_499],
  ])('with the random number %i runs out after exactly %i ms', (chance, ms) => {
    const b = new OneCore({ chance });
    expect(b.tick(ms - 1)).toEqual([]);
    expect(b.tick(1)).toEqual(['a preVote term=1 last=0@0', 'c preVote term=1 last=0@0']);
    expect(b.core.nextTimeoutMs()).toBe(ms);
  });

  test.each([
    [0, [1, 50, 125]],
    [MOST, [30, 149, 1_124]],
  ])('with the random number %i is short while the leader is known to be gone: %j ms', (chance, expected) => {
    const b = OneCore.follower({ chance });
    b.tick(300);
    const waits = [
      () => b.act((core) => core.peerDown('a')),
      () => b.timeout(),
      () => b.hear('c', preVoted(), 2),
    ].map((step) => {
      step();
      return b.core.nextTimeoutMs();
    });
    expect(waits).toEqual(expected);
  });

  test('has its whole length again once there is a new leader, whether another member or this one', () => {
    const [follows, leads] = [OneCore.follower(), OneCore.follower()];
    for (const b of [follows, leads]) b.act((core) => core.peerDown('a'));
    follows.hear('c', heartbeat(), 2);
    leads.timeout();
    leads.hear('c', preVoted(), 2);
    leads.hear('c', voted());
    leads.act((core) => core.stepDown());
    expect([follows.core.nextTimeoutMs(), leads.core.nextTimeoutMs()]).toEqual([1_000, 1_000]);
  });

  test('is not shortened by the loss of a peer that does not lead', () => {
    const b = OneCore.follower();
    b.act((core) => core.peerDown('c'));
    expect([b.core.leaderId, b.core.nextTimeoutMs()]).toEqual(['a', 1_000]);
  });

  test('of a learner starts again without a campaign', () => {
    const b = new OneCore({ configuration: { ...THREE, voters: ['a', 'c'], learners: ['b'] } });
    expect([b.timeout(), b.core.nextTimeoutMs()]).toEqual([[], 1_000]);
  });

  test.each([
    ['the only voter', { voters: ['b'] }, 0],
    ['the only new voter of a joint change', { voters: ['b'], outgoing: ['a', 'b'] }, 1_000],
    ['a learner beside the only voter', { voters: ['a'], learners: ['b'] }, 1_000],
    ['one of two voters', { voters: ['a', 'b'] }, 1_000],
  ])('at the start of %s', (_, roles, ms) => {
    expect(new OneCore({ configuration: { ...THREE, ...roles } }).core.nextTimeoutMs()).toBe(ms);
  });

  test('starts again with a vote that is granted, and not with a refused one or a pre-vote', () => {
    const b = new OneCore({ disk: diskOf([1], 2) });
    b.tick(400);
    b.hear('a', vote(0, 0));
    b.hear('a', preVote(1, 1), 3);
    expect(b.core.nextTimeoutMs()).toBe(600);
    b.hear('c', vote(1, 1));
    expect(b.core.nextTimeoutMs()).toBe(1_000);
  });
});

describe('a member that campaigns', () => {
  test('asks the old and the new voters once each, and not the learners', () => {
    const configuration = { ...FIVE, voters: ['b', 'c', 'd'], outgoing: ['a', 'b', 'c'], learners: ['e'] };
    expect(new OneCore({ configuration }).timeout().map((line) => line[0])).toEqual(['a', 'c', 'd']);
  });

  test('forgets its leader, and gives up when a majority refuses the pre-vote', () => {
    const b = OneCore.follower();
    b.timeout();
    b.hear('a', preVoted(false));
    expect(b.core).toMatchObject({ role: 'preCandidate', leaderId: null });
    b.hear('c', preVoted(false));
    expect(b.core).toMatchObject({ role: 'follower', term: 1 });
  });

  test('gives up when a majority refuses the vote, and keeps its own vote', () => {
    const b = candidateOfFive();
    for (const id of ['a', 'c', 'd']) b.hear(id, voted(false));
    expect(b.core).toMatchObject({ role: 'follower', term: 1, votedFor: 'b' });
  });

  test('counts only the first reply of each member, to a pre-vote and to a vote', () => {
    const early = preCandidate();
    early.hear('a', preVoted(false));
    early.hear('a', preVoted(), 1);
    const late = candidateOfFive();
    for (const [id, granted] of [
      ['a', false],
      ['a', true],
      ['c', true],
    ] as const)
      late.hear(id, voted(granted));
    expect([early.core.role, late.core.role]).toEqual(['preCandidate', 'candidate']);
  });

  test.each([3, 5])('for term 4 ignores a pre-vote that was granted for term %i', (term) => {
    const b = preCandidate({ disk: diskOf([], 3) });
    b.hear('a', preVoted(), term);
    expect(b.core).toMatchObject({ role: 'preCandidate', term: 3 });
  });

  test('adopts the higher term of a member that refuses its pre-vote', () => {
    const b = preCandidate();
    b.hear('a', preVoted(false), 1);
    expect(b.core).toMatchObject({ role: 'follower', term: 1, leaderId: null });
  });

  test('does not add up the pre-votes of two attempts', () => {
    const b = preCandidate({ configuration: FIVE });
    b.hear('a', preVoted(), 1);
    b.timeout();
    b.hear('c', preVoted(), 1);
    expect(b.core.role).toBe('preCandidate');
  });

  test('does not count pre-votes as votes, nor late votes as pre-votes', () => {
    const b = candidateOfFive();
    for (const id of ['d', 'e']) b.hear(id, preVoted(), 2);
    expect(b.core.role).toBe('candidate');
    b.timeout();
    for (const id of ['d', 'e']) b.hear(id, voted());
    expect(b.core).toMatchObject({ role: 'preCandidate', term: 1 });
  });

  test('follows the member that has won the same term', () => {
    const b = candidateOfFive();
    b.hear('d', heartbeat());
    expect(b.core).toMatchObject({ role: 'follower', term: 1, leaderId: 'd', votedFor: 'b' });
  });

  test.each([
    ['the same log and a lower id', 'a', preVote(1, 1), 'follower'],
    ['the same log and a higher id', 'c', preVote(1, 1), 'preCandidate'],
    ['a longer log and a higher id', 'c', preVote(2, 1), 'follower'],
    ['a newer last term and a higher id', 'c', preVote(1, 2), 'follower'],
    ['an older log and a lower id', 'a', preVote(0, 0), 'preCandidate'],
  ])('lets the stronger claim go first: a rival with %s', (_, from, request, role) => {
    const b = preCandidate({ disk: diskOf([1], 2) });
    b.hear(from, request, 3);
    expect(b.core.role).toBe(role);
  });

  test('lets a rival go first once in each term', () => {
    const b = new OneCore();
    const roleAfterRival = (): string => {
      b.timeout();
      b.hear('a', preVote(), b.core.term + 1);
      return b.core.role;
    };
    expect([roleAfterRival(), roleAfterRival()]).toEqual(['follower', 'preCandidate']);
    b.hear('a', heartbeat(), 1);
    expect([roleAfterRival(), roleAfterRival()]).toEqual(['follower', 'preCandidate']);
  });
});

describe('a voter', () => {
  test.each([
    ['for the next term', 3, preVote(2, 1), 'term=3 granted'],
    ['for its own term', 2, preVote(2, 1), 'term=2 refused'],
    ['with a shorter log', 3, preVote(1, 1), 'term=2 refused'],
  ])('replies to a pre-vote %s, and stores nothing', (_, term, request, reply) => {
    const b = new OneCore({ disk: diskOf([1, 1], 2) });
    expect([b.hear('a', request, term), b.writes]).toEqual([[`a preVoteReply ${reply}`], []]);
  });

  test('stays loyal to its leader for exactly one election timeout', () => {
    const b = OneCore.follower({ chance: MOST });
    b.tick(999);
    expect(b.hear('c', preVote(), 2)).toEqual(['c preVoteReply term=1 refused']);
    expect(b.hear('c', vote(), 2)).toEqual(['c voteReply term=1 refused']);
    b.tick(1);
    expect(b.hear('c', preVote(), 2)).toEqual(['c preVoteReply term=2 granted']);
    expect(b.hear('c', vote(), 2)).toEqual(['c voteReply term=2 granted']);
  });

  test('gives no vote in a term whose leader it knows', () => {
    expect(OneCore.follower().hear('c', vote())).toEqual(['c voteReply term=1 refused']);
  });

  test('that leads helps no rival, unless it has asked for the election', () => {
    const b = OneCore.leader();
    expect(b.hear('c', preVote(9, 1), 2)).toEqual(['c preVoteReply term=1 refused']);
    expect(b.hear('c', vote(9, 1), 2)).toEqual(['c voteReply term=1 refused']);
    expect(b.hear('c', vote(9, 1, true), 2)).toEqual(['c voteReply term=2 granted']);
  });

  test('repeats a vote without another write', () => {
    const b = new OneCore();
    b.hear('a', vote(), 1);
    expect([b.hear('a', vote()), b.writes.length]).toEqual([['a voteReply term=1 granted'], 1]);
  });

  test('sends a vote after the write that has it, not after the one before', () => {
    const b = new OneCore({ disk: diskOf([1]) });
    b.isDiskSlow = true;
    b.hear('a', vote(0, 0), 2);
    expect([b.hear('c', vote(1, 1)), b.finishWrite()]).toEqual([[], []]);
    expect(b.finishWrite()).toEqual(['c voteReply term=2 granted']);
    b.hear('c', append([1, 1], [2]));
    expect(b.finishWrite()).toEqual(['c appendReply term=2 has=2']);
  });

  test('never sends a vote whose term has ended before it was on disk', () => {
    const b = new OneCore();
    b.isDiskSlow = true;
    b.hear('a', vote(), 1);
    b.hear('c', vote(), 2);
    expect([b.finishWrite(), b.finishWrite()]).toEqual([[], ['c voteReply term=2 granted']]);
  });
});

describe('a request to take over', () => {
  const takeOver = (lastIndex: number, round: number) => ({ type: 'timeoutNow', lastIndex, round }) as const;

  test.each([
    ['from the leader starts an election', 'a', takeOver(1, 5), 'candidate'],
    ['from another member is ignored', 'c', takeOver(1, 5), 'follower'],
    ['that an append has overtaken is ignored', 'a', takeOver(0, 5), 'follower'],
    ['for a longer log is ignored', 'a', takeOver(2, 5), 'follower'],
    ['that a heartbeat has overtaken is ignored', 'a', takeOver(1, 4), 'follower'],
  ])('%s', (_, from, request, role) => {
    const b = OneCore.follower({ disk: diskOf([1]) });
    for (const round of [5, 3]) b.hear('a', heartbeat(0, round));
    b.hear(from, request);
    expect(b.core).toMatchObject({ role, leaderId: role === 'follower' ? 'a' : null });
  });

  test('is ignored by a member that does not vote', () => {
    const b = OneCore.follower({ configuration: groupOf(['a', 'c']) });
    expect(b.hear('a', takeOver(0, 1))).toEqual([]);
  });

  test('fails the reads that waited for the old leader, and gives the election a whole timeout', () => {
    const b = OneCore.follower();
    b.act((core) => core.readIndex(1));
    b.tick(300);
    b.hear('a', takeOver(0, 1));
    expect([b.reads, b.core.nextTimeoutMs()]).toEqual([[{ key: 1, index: null }], 1_000]);
  });
});

test.each<[MessageBody, string[]]>([
  [vote(), ['a voteReply term=5 refused']],
  [{ type: 'readIndex', token: 1 }, ['a readIndexReply term=5 index=refused']],
  [heartbeat(), ['a appendReply term=5 refused=0 hint=0@0']],
  [append([0, 0], [1]), ['a appendReply term=5 refused=0 hint=0@0']],
  [{ type: 'snapshot', snapshot: snapshotAt(9) }, ['a appendReply term=5 refused=0 hint=0@0']],
  [has(1), []],
])(
  'a message of an earlier term changes nothing, and a request is told the current term: %j',
  (body, replies) => {
    const b = new OneCore({ disk: diskOf([], 5) });
    expect([b.hear('a', body, 4), b.core.leaderId, b.writes, b.fetches]).toEqual([replies, null, [], []]);
  },
);

test('a reply of a later term deposes the leader, but does not make its sender the leader', () => {
  const b = OneCore.leader();
  b.hear('a', has(0), 2);
  expect(b.core).toMatchObject({ role: 'follower', term: 2, leaderId: null, votedFor: null });
});

test('a learner campaigns as soon as its log makes it a voter, though that is not committed', () => {
  const b = OneCore.follower({ configuration: { ...THREE, voters: ['a', 'c'], learners: ['b'] } });
  const entries = [{ index: 1, term: 1, kind: 'config', data: encodeConfiguration(THREE) }] as const;
  b.hear('a', { type: 'append', prevIndex: 0, prevTerm: 0, commit: 0, entries });
  expect(b.timeout()).toHaveLength(2);
});

test('a member that has lost entries grants no pre-vote, though it knows no leader', () => {
  expect(new OneCore({ disk: diskOf([1], 1, 2) }).hear('a', preVote(9, 1), 2)).toEqual([
    'a preVoteReply term=1 refused',
  ]);
});
