import { describe, expect, test } from 'vitest';
import { diskOf } from '../support/core-cluster.ts';
import { append, FIVE, heartbeat, OneCore, snapshotAt } from '../support/one-core.ts';

const offer = (index: number, term = 1) => ({ type: 'snapshot', snapshot: snapshotAt(index, term) }) as const;
const readAt = (token: number, index: number | null) => ({ type: 'readIndexReply', token, index }) as const;

describe('a follower that gets entries', () => {
  test.each([append([0, 0], []), heartbeat(), offer(9)])(
    'starts its election timer again with each $type',
    (body) => {
      const b = OneCore.follower();
      b.tick(900);
      b.hear('a', body);
      expect(b.core.nextTimeoutMs()).toBe(1_000);
    },
  );

  test('commits no further than the append reaches, though its log is longer', () => {
    const b = OneCore.follower({ disk: diskOf([1, 1, 1, 1]) });
    b.hear('a', append([1, 1], [1], 4));
    expect(b.core.log.commitIndex).toBe(2);
  });

  test('acknowledges each append once, also a late one, and never less than before', () => {
    const b = OneCore.follower();
    expect(b.hear('a', append([0, 0], [1, 1, 1]))).toEqual(['a appendReply term=1 has=3']);
    expect(b.tick(1)).toEqual([]);
    expect(b.hear('a', append([0, 0], [1]))).toEqual(['a appendReply term=1 has=3']);
  });

  test('does not reply to an append that only brings the commit index, unless it comes again', () => {
    const b = OneCore.follower();
    b.hear('a', append([0, 0], [1, 1]));
    expect(b.hear('a', append([2, 1], [], 2))).toEqual([]);
    expect(b.core.log.commitIndex).toBe(2);
    expect(b.hear('a', append([2, 1], [], 2))).toEqual(['a appendReply term=1 has=2']);
  });

  test('replies to such an append if this leader has not had its acknowledgement', () => {
    const b = OneCore.follower({ disk: diskOf([1, 1]) });
    expect(b.hear('a', append([2, 1], [], 2))).toEqual(['a appendReply term=1 has=2']);
  });

  test('answers an append of committed entries with its commit index', () => {
    const b = OneCore.follower({ disk: diskOf([1, 1, 1, 1], 1, 3) });
    expect(b.hear('a', append([0, 0], [1]))).toEqual(['a appendReply term=1 has=3']);
  });

  test.each([
    ['entries', { maxWriteEntries: 2 }],
    ['bytes', { maxWriteBytes: 2 }],
  ])('writes a long append within the limit of %s, and acknowledges each write', (_, limits) => {
    const b = OneCore.follower({ limits });
    expect(b.hear('a', append([0, 0], [1, 1, 1, 1, 1], 5))).toEqual(
      [2, 4, 5].map((index) => `a appendReply term=1 has=${index}`),
    );
    expect(b.writes.slice(1).map(({ hardState }) => hardState?.commit)).toEqual([2, 4, 5]);
  });

  test('writes its whole log together with a new term', () => {
    const b = new OneCore({ limits: { maxWriteEntries: 1 } });
    b.hear('a', append([0, 0], [1, 1, 1]), 1);
    expect(b.writes.map(({ entries }) => entries.length)).toEqual([3]);
  });

  test('confirms nothing to a new leader before the term is on disk', () => {
    const b = new OneCore({ disk: diskOf([1]) });
    b.isDiskSlow = true;
    expect([b.hear('a', append([1, 1], []), 2), b.hear('a', heartbeat())]).toEqual([[], []]);
    expect(b.finishWrite()).toEqual(['a heartbeatReply term=2 round=1', 'a appendReply term=2 has=1']);
  });

  test('tells a new leader nothing that it had matched with, or owed to, the old one', () => {
    const b = OneCore.follower();
    b.isDiskSlow = true;
    b.hear('a', append([0, 0], [1, 1, 1]));
    b.hear('c', heartbeat(), 2);
    expect([...b.finishWrite(), ...b.finishWrite()]).toEqual(['c heartbeatReply term=2 round=1']);
  });

  test('acknowledges each write to a new leader, though the old one had heard of more', () => {
    const b = OneCore.follower({ limits: { maxWriteEntries: 1 } });
    b.hear('a', append([0, 0], [1, 1, 1]));
    b.hear('c', heartbeat(), 2);
    expect(b.hear('c', append([0, 0], [2, 2]))).toEqual([
      'c appendReply term=2 has=1',
      'c appendReply term=2 has=2',
    ]);
  });

  test.each<[[number, number], number, string]>([
    [[9, 3], 0, 'refused=9 hint=4@3'],
    [[4, 2], 0, 'refused=4 hint=2@1'],
    [[2, 2], 0, 'refused=2 hint=2@1'],
    [[4, 2], 3, 'refused=4 hint=3@3'],
  ])(
    'refuses an append after %j with commit index %i, and says where the logs may match',
    (prev, commit, reply) => {
      const b = new OneCore({ disk: diskOf([1, 1, 3, 3], 4, commit) });
      expect(b.hear('a', append(prev, [4]))).toEqual([`a appendReply term=4 ${reply}`]);
    },
  );

  test.each([
    ['before a committed entry', append([1, 2], []), /entry 1 is committed with term 1/],
    ['at its commit index', append([1, 1], [2, 2]), /entry 2 is committed with term 1/],
    ['that it had matched', append([2, 1], [2]), /changed its entry 3/],
  ])('stops if the leader has another entry %s', (_, body, text) => {
    const b = new OneCore({ disk: diskOf([1, 1, 1], 2, 2) });
    b.hear('a', append([3, 1], []));
    expect(() => b.hear('a', body)).toThrow(text);
  });

  test('remembers the highest commit index that the leader has told in any message', () => {
    const b = OneCore.follower({ disk: diskOf([1, 1, 1]) });
    const told = [
      heartbeat(2),
      append([0, 0], [], 1),
      append([0, 0], [], 3),
      heartbeat(1),
      offer(7),
      offer(6),
      readAt(1, 9),
      readAt(1, 8),
    ];
    expect(told.map((body) => (b.hear('a', body), b.core.leaderCommit))).toEqual([2, 2, 3, 3, 7, 7, 9, 9]);
  });
});

test('a leader that hears of another leader of its own term stops', () => {
  expect(() => OneCore.leader().hear('a', heartbeat())).toThrow(/both a and b are leaders of term 1/);
});

describe('a follower that gets a heartbeat', () => {
  test('commits what it has matched, and asks for a comparison of the rest', () => {
    const b = OneCore.follower({ disk: diskOf([1, 1, 1]) });
    b.hear('a', append([2, 1], []));
    expect(b.hear('a', heartbeat(2, 7))).toEqual(['a heartbeatReply term=1 round=7']);
    expect(b.hear('a', heartbeat(3, 8))).toEqual([
      'a appendReply term=1 refused=3 hint=3@1',
      'a heartbeatReply term=1 round=8',
    ]);
    expect([b.core.log.commitIndex, b.core.hasLostEntries]).toEqual([2, false]);
  });

  test.each([
    [2, true],
    [3, false],
  ])('with commit index 2, and then an append that differs at %i, has lost entries: %s', (index, isLost) => {
    const b = new OneCore({ disk: diskOf([1, 1, 1], 2) });
    for (const commit of [2, 1]) b.hear('a', heartbeat(commit));
    const [reply] = b.hear('a', append([index, 2], []));
    expect([b.core.hasLostEntries, reply?.endsWith('lost')]).toEqual([isLost, isLost]);
  });

  test('does not judge its log by what an earlier leader believed of it', () => {
    const b = OneCore.follower({ disk: diskOf([1, 1]) });
    b.hear('a', heartbeat(2));
    b.hear('c', append([2, 2], []), 2);
    expect(b.core.hasLostEntries).toBe(false);
  });

  test('beyond its log asks for the lost entries, once for each append on disk, until it has the last of them', () => {
    const b = OneCore.follower({ disk: diskOf([1]) });
    for (const commit of [4, 2])
      expect(b.hear('a', heartbeat(commit))).toEqual(['a appendReply term=1 refused=1 hint=1@1 lost']);
    b.isDiskSlow = true;
    expect(b.hear('a', append([1, 1], [1, 1]))).toEqual([]);
    expect(b.hear('a', heartbeat())).toEqual(['a appendReply term=1 refused=1 hint=1@1 lost']);
    expect([b.finishWrite(), b.tick(1)]).toEqual([['a appendReply term=1 has=3 lost'], []]);
    b.hear('a', append([3, 1], [1]));
    expect(b.core.hasLostEntries).toBe(true);
    expect(b.finishWrite()).toEqual(['a appendReply term=1 has=4']);
  });

  test('beyond its log keeps the vote that it has given', () => {
    const b = new OneCore({ disk: { ...diskOf([]), hardState: { term: 1, votedFor: 'c', commit: 0 } } });
    b.hear('a', heartbeat(4));
    expect(b.core.votedFor).toBe('c');
  });
});

describe('a follower that is offered a snapshot', () => {
  test.each([
    ['past its log', 9, 1, 1],
    ['with another term than its entry there', 4, 2, 1],
    ['that its log has', 4, 1, 0],
    ['at its commit index', 3, 2, 0],
    ['of entries that it has compacted', 1, 1, 0],
  ])('fetches it only if it needs it: one %s', (_, index, term, fetches) => {
    const b = new OneCore({ disk: diskOf([1, 1, 1, 1], 2, 3), limits: { trailingEntries: 0 } });
    b.compact();
    const sent = b.hear('a', offer(index, term));
    b.tick(1);
    expect([b.fetches.length, b.core.needsSnapshot(snapshotAt(index, term))]).toEqual([fetches, fetches > 0]);
    expect(sent).toEqual(fetches > 0 ? [] : [`a appendReply term=2 has=${Math.max(3, index)}`]);
  });

  test('restores and writes it once, takes its members, and acknowledges it when it is on disk', () => {
    const b = OneCore.follower();
    b.isDiskSlow = true;
    const snapshot = { ...snapshotAt(9), meta: { index: 9, term: 1, configuration: FIVE } };
    expect(b.act((core) => core.snapshotFetched(snapshot))).toEqual([]);
    expect(b.finishWrite()).toEqual(['a appendReply term=1 has=9']);
    expect([b.restores, b.writes.map((write) => write.snapshot)]).toEqual([[snapshot], [null, snapshot]]);
    expect([b.core.log.configuration, b.core.log.configurationIndex]).toEqual([FIVE, 9]);
  });

  test('keeps its log if the entries have arrived during the transfer', () => {
    const b = OneCore.follower({ disk: diskOf([1, 1, 1]) });
    b.act((core) => core.snapshotFetched(snapshotAt(2)));
    expect([b.restores, b.core.log.lastIndex, b.core.log.commitIndex]).toEqual([[], 3, 2]);
  });

  test('does not install it once it campaigns', () => {
    const b = OneCore.follower();
    b.timeout();
    b.act((core) => core.snapshotFetched(snapshotAt(9)));
    expect([b.restores, b.core.log.lastIndex]).toEqual([[], 0]);
  });
});

describe('a read at a follower', () => {
  function reading(): OneCore {
    const b = OneCore.follower();
    b.act((core) => core.readIndex(1));
    return b;
  }

  test('waits for the request under way, and then shares the next one', () => {
    const b = reading();
    for (const key of [2, 3]) expect(b.act((core) => core.readIndex(key))).toEqual([]);
    expect(b.hear('a', readAt(1, 5))).toEqual(['a readIndex term=1']);
    for (const reply of [readAt(1, 5), readAt(2, 6), readAt(2, 7)]) b.hear('a', reply);
    expect(b.reads).toEqual([
      { key: 1, index: 5 },
      { key: 2, index: 6 },
      { key: 3, index: 6 },
    ]);
  });

  test('is not ended by another member, nor by what happens to its socket', () => {
    const b = reading();
    b.hear('c', readAt(1, 5));
    b.act((core) => core.peerDown('c'));
    b.act((core) => core.peerUp('c', 'boot'));
    expect(b.reads).toEqual([]);
  });

  test.each<[string, (b: OneCore) => unknown]>([
    ['the leader refuses it', (b) => b.hear('a', readAt(1, null))],
    ['the socket to the leader closes', (b) => b.act((core) => core.peerDown('a'))],
    ['another member leads', (b) => b.hear('c', heartbeat(), 2)],
    ['the same member leads a new term', (b) => b.hear('a', heartbeat(), 2)],
    ['half an election timeout has passed', (b) => b.tick(1)],
  ])('fails as soon as %s', (_, happen) => {
    const b = reading();
    b.tick(499);
    expect(b.reads).toEqual([]);
    happen(b);
    expect(b.reads).toEqual([{ key: 1, index: null }]);
  });

  test('fails when the follower campaigns', () => {
    const b = OneCore.follower();
    b.tick(900);
    b.act((core) => core.readIndex(1));
    b.timeout();
    expect(b.reads).toEqual([{ key: 1, index: null }]);
  });

  test('of another member is refused', () => {
    expect(OneCore.follower().hear('c', { type: 'readIndex', token: 1 })).toEqual([
      'c readIndexReply term=1 index=refused',
    ]);
  });
});

test('a follower that has lost entries reports only as much of its log as it has compared', () => {
  const b = OneCore.follower({ disk: diskOf([1, 1, 1]) });
  b.hear('a', heartbeat(5));
  expect(b.hear('a', append([1, 1], []))).toEqual(['a appendReply term=1 has=1 lost']);
});

test('a follower that has lost entries waits for all of them, though the leader knows of fewer', () => {
  const b = OneCore.follower({ disk: diskOf([1], 1, 4) });
  for (const body of [heartbeat(2), append([2, 1], []), append([1, 1], [1, 1])]) b.hear('a', body);
  expect(b.core.hasLostEntries).toBe(true);
});

test('a late offer of a snapshot does not lower what a follower acknowledges', () => {
  const b = OneCore.follower();
  b.hear('a', append([0, 0], [1, 1, 1]));
  expect(b.hear('a', offer(2))).toEqual(['a appendReply term=1 has=3']);
});

test('a follower stores as committed only what is committed, not all that it writes', () => {
  const b = OneCore.follower();
  b.hear('a', append([0, 0], [1, 1, 1], 1));
  expect(b.writes.at(-1)?.hardState).toEqual({ term: 1, votedFor: null, commit: 1 });
});

test('a follower acknowledges no write that brings nothing new to its leader', () => {
  const b = OneCore.follower();
  b.hear('a', append([0, 0], [1, 1], 2));
  expect(b.act((core) => core.compact(snapshotAt(2)))).toEqual([]);
});
