import { describe, expect, test } from 'vitest';
import { diskOf } from '../support/core-cluster.ts';
import { FIVE, has, heartbeat, OneCore, refuses } from '../support/one-core.ts';

const beatReply = (round = 1) => ({ type: 'heartbeatReply', round }) as const;

function loseSockets(b: OneCore): void {
  for (const id of ['a', 'c']) b.act((core) => core.peerDown(id));
}

function electAgain(b: OneCore): void {
  b.timeout();
  const term = b.core.term + 1;
  for (const type of ['preVoteReply', 'voteReply'] as const) b.hear('a', { type, granted: true }, term);
}

describe('a leader', () => {
  test('sends heartbeats at once when elected, and then at exactly each interval', () => {
    const b = OneCore.elected();
    expect(b.core.nextTimeoutMs()).toBe(0);
    for (const round of [1, 2]) {
      expect(b.tick(round - 1)).toEqual(
        ['a', 'c'].map((id) => `${id} heartbeat term=1 commit=0 round=${round}`),
      );
      expect([b.tick(99), b.core.nextTimeoutMs()]).toEqual([[], 1]);
    }
  });

  test('counts as active at first only the members that voted for it', () => {
    const progress = OneCore.elected({ configuration: FIVE }).core.progress();
    expect(Object.keys(progress).filter((id) => progress[id]?.active)).toEqual(['a', 'c']);
  });

  test.each([beatReply(), has(2), refuses(1, [0, 0])])(
    'steps down exactly an election timeout after the last reply of a quorum: %j',
    (reply) => {
      const b = OneCore.leader();
      b.tick(600);
      b.hear('a', reply);
      b.tick(999);
      expect(b.core.role).toBe('leader');
      b.tick(1);
      expect(b.core).toMatchObject({ role: 'follower', leaderId: null, term: 1 });
      expect(b.core.nextTimeoutMs()).toBe(1_000);
    },
  );

  test('without sockets to a quorum steps down after half an election timeout, in each term, and campaigns soon', () => {
    const b = OneCore.leader();
    loseSockets(b);
    for (const term of [1, 2]) {
      b.tick(499);
      expect(b.core).toMatchObject({ role: 'leader', term });
      b.tick(1);
      expect([b.core.role, b.core.nextTimeoutMs()]).toEqual(['follower', 125]);
      electAgain(b);
    }
  });

  test('that steps down fails all reads, its own and those of peers, and keeps nothing of its term', () => {
    const b = OneCore.leader();
    b.propose(10);
    b.act((core) => core.readIndex(1));
    b.hear('a', { type: 'readIndex', token: 7 });
    b.act((core) => core.transfer('c'));
    expect(b.act((core) => core.stepDown())).toEqual(['a readIndexReply term=1 index=refused']);
    expect(b.core).toMatchObject({ uncommittedBytes: 0, termStartIndex: 0, transferringTo: null });
    expect(b.core.progress()).toEqual({});
    electAgain(b);
    expect(b.hear('a', heartbeat(), 3)).toEqual(['a heartbeatReply term=3 round=1']);
    expect(b.reads).toEqual([{ key: 1, index: null }]);
  });

  test('counts the bytes above its commit index, also those of earlier terms', () => {
    const b = OneCore.elected({ disk: diskOf([1, 1, 1], 1, 1) });
    const before = b.core.log.bytesBetween(1, 5);
    b.propose(10, 20);
    expect([b.core.termStartIndex, b.core.uncommittedBytes]).toEqual([4, before + 30]);
    b.hear('a', has(6));
    expect([b.core.uncommittedBytes, b.core.leaderCommit]).toEqual([20, 6]);
  });
});

test('a follower that is told to step down keeps its leader, and may neither propose nor hand over', () => {
  const b = OneCore.follower();
  b.act((core) => core.stepDown());
  expect([b.core.leaderId, b.core.transfer('c')]).toEqual(['a', 'this member is not the leader']);
  expect(() => b.propose(1)).toThrow('only the leader appends');
  expect(() => b.core.proposeConfiguration([])).toThrow('not the leader');
  expect(() => b.core.written(1)).toThrow('write 1 is not under way');
});

describe('a transfer of the leadership', () => {
  test('tells its target once, when that has the whole log', () => {
    const b = OneCore.leader();
    b.propose(1);
    b.hear('c', has(3));
    expect(b.act((core) => core.transfer('a'))).toEqual([]);
    expect(b.hear('a', has(3))).toEqual(['a timeoutNow term=1 last=3 round=1']);
    expect(b.tick(1)).toEqual([]);
  });

  test('is given up after exactly an election timeout', () => {
    const b = OneCore.leader();
    b.act((core) => core.transfer('a'));
    b.tick(999);
    b.hear('a', beatReply());
    expect(b.core.transferringTo).toBe('a');
    b.tick(1);
    expect(b.core).toMatchObject({ role: 'leader', transferringTo: null });
  });

  test('to a member that is not connected is refused until it is back', () => {
    const b = OneCore.leader();
    b.act((core) => core.peerDown('a'));
    expect(b.core.transfer('a')).toBe('a is not connected');
    b.act((core) => core.peerUp('a', 'boot'));
    expect(b.core.transfer('a')).toBeNull();
  });
});

test('a member whose process is gone is not active, however lately it replied', () => {
  const b = OneCore.leader();
  b.hear('a', beatReply());
  expect(b.core.progress()['a']?.active).toBe(true);
  b.act((core) => core.peerDown('a'));
  expect(b.core.progress()['a']?.active).toBe(false);
});

describe('a read at the leader', () => {
  test('that arrives during a round waits for the next, which starts when that one ends', () => {
    const b = OneCore.leader();
    b.act((core) => core.readIndex(1));
    expect(b.hear('c', { type: 'readIndex', token: 7 })).toEqual([]);
    expect(b.hear('a', beatReply(2))).toEqual(
      ['a', 'c'].map((id) => `${id} heartbeat term=1 commit=2 round=3`),
    );
    expect([b.hear('c', beatReply(2)), b.reads]).toEqual([[], [{ key: 1, index: 2 }]]);
    expect(b.hear('a', beatReply(3))).toEqual(['c readIndexReply term=1 index=2']);
  });

  test('is confirmed once, and without the reads of a later round', () => {
    const b = OneCore.leader();
    for (const key of [1, 2]) b.act((core) => core.readIndex(key));
    b.tick(100);
    b.hear('a', beatReply(2));
    b.tick(0);
    expect(b.reads).toEqual([{ key: 1, index: 2 }]);
    b.hear('a', beatReply(3));
    expect(b.reads.map(({ key }) => key)).toEqual([1, 2]);
  });

  test('is not confirmed by a reply that names a round before it began', () => {
    const b = OneCore.leader();
    b.hear('a', beatReply(99));
    b.act((core) => core.readIndex(1));
    expect(b.reads).toEqual([]);
  });

  test('keeps the confirmation of a peer whose older reply comes late', () => {
    const b = OneCore.leader({ configuration: FIVE });
    b.act((core) => core.readIndex(1));
    for (const [id, round] of [
      ['a', 2],
      ['a', 1],
      ['c', 2],
    ] as const)
      b.hear(id, beatReply(round));
    expect(b.reads).toEqual([{ key: 1, index: 2 }]);
  });

  test('starts no round before the first entry of the term is committed', () => {
    expect(OneCore.elected().act((core) => core.readIndex(1))).toEqual([]);
  });

  test('counts towards the limit also while it waits for its round', () => {
    const b = OneCore.leader({ limits: { maxPendingReads: 1 } });
    b.act((core) => core.readIndex(1));
    expect(b.hear('c', { type: 'readIndex', token: 7 })).toEqual(['c readIndexReply term=1 index=refused']);
  });
});

test('a read that a member took with it into its leadership is not passed to the next leader again', () => {
  const b = new OneCore();
  b.act((core) => core.readIndex(1));
  electAgain(b);
  expect([b.hear('a', heartbeat(), 2), b.reads]).toEqual([
    ['a heartbeatReply term=2 round=1'],
    [{ key: 1, index: null }],
  ]);
});
