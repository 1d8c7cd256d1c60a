import { describe, expect, test } from 'vitest';
import type { RaftLimits } from '../../../raft/index.ts';
import { diskOf } from '../support/core-cluster.ts';
import { has, OneCore, refuses } from '../support/one-core.ts';

const BEAT_REPLY = { type: 'heartbeatReply', round: 1 } as const;
const toC = (lines: string[]): string[] => lines.filter((line) => /^c (append|snapshot)/.test(line));
const ofC = (b: OneCore) => b.core.progress()['c'];

/** Lets time pass while member a keeps the leader in office. Returns what c was sent beside heartbeats. */
function pass(b: OneCore, ms: number): string[] {
  const sent: string[] = [];
  for (let left = ms; left > 0; left -= 500)
    sent.push(...b.tick(Math.min(500, left)), ...b.hear('a', BEAT_REPLY));
  return toC(sent);
}

/** Commits entries of 10 bytes with member a alone. */
function commit(b: OneCore, count: number): void {
  b.propose(...Array.from({ length: count }, () => 10));
  b.hear('a', has(b.core.log.lastIndex));
}

describe('a leader with a follower that keeps up', () => {
  test('tells it a new commit index at once, and only once', () => {
    const b = OneCore.leader();
    b.propose(1);
    expect(toC(b.hear('a', has(3)))).toEqual(['c append term=1 prev=3@1 commit=3 []']);
    expect([b.hear('c', has(3)), ofC(b)?.inflightMessages]).toEqual([[], 0]);
  });

  test('splits entries into appends by their bytes, and counts the bytes of each', () => {
    const b = OneCore.leader({ limits: { maxAppendBytes: 10 } });
    expect(toC(b.propose(5, 5, 7))).toEqual([
      'c append term=1 prev=2@1 commit=2 [3@1 4@1]',
      'c append term=1 prev=4@1 commit=2 [5@1]',
    ]);
    b.hear('c', has(3));
    expect(ofC(b)).toMatchObject({ inflightMessages: 2, inflightBytes: 17 });
    b.hear('c', has(4));
    expect(ofC(b)).toMatchObject({ inflightMessages: 1, inflightBytes: 7 });
  });

  test('compares the end of the log a heartbeat after its last append, unless all is acknowledged', () => {
    const b = OneCore.leader();
    b.tick(100);
    expect(b.hear('c', BEAT_REPLY)).toEqual([]);
    b.propose(1);
    b.tick(99);
    expect(b.hear('c', BEAT_REPLY)).toEqual([]);
    b.tick(1);
    expect([b.hear('c', BEAT_REPLY), b.hear('c', BEAT_REPLY)]).toEqual([
      ['c append term=1 prev=3@1 commit=2 []'],
      [],
    ]);
  });

  test('compares the logs after a refusal that may be old, and believes a second one', () => {
    const b = OneCore.leader();
    expect(b.hear('c', refuses(2, [1, 1]))).toEqual(['c append term=1 prev=2@1 commit=2 []']);
    expect(ofC(b)?.state).toBe('replicate');
    b.hear('c', refuses(2, [1, 1]));
    expect(ofC(b)).toMatchObject({ state: 'probe', next: 3 });
    expect(b.hear('c', refuses(2, [1, 1]))).toEqual(['c append term=1 prev=1@1 commit=2 [2@1]']);
    expect(ofC(b)?.match).toBe(0);
  });

  test('forgets a refusal that may be old once the follower replies to a heartbeat', () => {
    const b = OneCore.leader();
    for (const reply of [refuses(2, [1, 1]), BEAT_REPLY, refuses(2, [1, 1])]) b.hear('c', reply);
    expect(ofC(b)?.state).toBe('replicate');
  });

  test('sends again all that is not acknowledged after a refusal, or when a socket closes or opens', () => {
    const b = OneCore.leader();
    b.propose(1, 1);
    const again = ['c append term=1 prev=2@1 commit=2 [3@1 4@1]'];
    expect(b.hear('c', refuses(3, [2, 1]))).toEqual(again);
    expect(ofC(b)).toMatchObject({ state: 'probe', inflightMessages: 0, inflightBytes: 0 });
    expect(b.act((core) => core.peerDown('c'))).toEqual(again);
    expect(b.act((core) => core.peerUp('c', 'boot'))).toEqual(again);
  });

  test('ignores replies of a member that is not in the group', () => {
    const b = OneCore.leader();
    expect([has(2), BEAT_REPLY].flatMap((reply) => b.hear('x', reply))).toEqual([]);
  });
});

describe('a leader that probes a follower', () => {
  const probing = (): OneCore =>
    OneCore.elected({ disk: diskOf([1, 1, 2, 2]), limits: { maxAppendEntries: 1 } });

  test('goes back to where the logs may match, and ignores refusals of other probes', () => {
    const b = probing();
    expect(b.hear('c', refuses(3, [0, 0]))).toEqual([]);
    expect(b.hear('c', refuses(4, [3, 1]))).toEqual(['c append term=3 prev=2@1 commit=0 [3@2]']);
    expect(b.hear('c', refuses(2, [4, 2]))).toEqual(['c append term=3 prev=1@1 commit=0 [2@1]']);
  });

  test('repeats the probe without entries a heartbeat later', () => {
    const b = probing();
    b.tick(100);
    expect(b.hear('c', BEAT_REPLY)).toEqual(['c append term=3 prev=4@2 commit=0 []']);
  });

  test('does not take a late acknowledgement for the answer', () => {
    const b = OneCore.leader();
    b.act((core) => core.peerUp('c', 'boot'));
    b.hear('c', has(1));
    expect(ofC(b)).toMatchObject({ state: 'probe', match: 2, next: 3 });
  });
});

describe('a leader with a follower that has lost entries', () => {
  function lost(): OneCore {
    const b = OneCore.leader({ limits: { maxAppendEntries: 1 } });
    commit(b, 3);
    b.hear('c', has(5));
    expect(b.hear('c', refuses(2, [2, 1], true))).toEqual(['c append term=1 prev=2@1 commit=5 [3@1]']);
    return b;
  }

  test('sends the next entries after each reply, and counts it again only when it has all', () => {
    const b = lost();
    expect([b.hear('c', has(3, true)), b.hear('c', has(3, true))]).toEqual([
      ['c append term=1 prev=3@1 commit=5 [4@1]'],
      [],
    ]);
    expect(ofC(b)).toMatchObject({ state: 'probe', match: 0, lost: true });
    b.hear('c', has(5));
    expect(ofC(b)).toMatchObject({ state: 'replicate', match: 5, lost: false });
  });

  test('repeats a probe after an election timeout without entries, and with them once that is answered', () => {
    const b = lost();
    pass(b, 999);
    expect(b.hear('c', refuses(2, [2, 1], true))).toEqual([]);
    pass(b, 1);
    expect(b.hear('c', refuses(2, [2, 1], true))).toEqual(['c append term=1 prev=2@1 commit=5 []']);
    expect([b.hear('c', has(2, true)), b.hear('c', has(2, true))]).toEqual([
      ['c append term=1 prev=2@1 commit=5 [3@1]'],
      [],
    ]);
  });

  test('goes further back if it refuses the probe', () => {
    expect(lost().hear('c', refuses(2, [1, 1], true))).toEqual(['c append term=1 prev=1@1 commit=5 [2@1]']);
  });

  test.each([refuses(2, [1, 1]), BEAT_REPLY])('does not count it as active by its $type', (reply) => {
    const b = lost();
    pass(b, 1_000);
    b.hear('c', reply);
    expect(ofC(b)).toMatchObject({ active: false, lost: true });
  });
});

describe('a leader whose log begins after what a follower needs', () => {
  /** Member c has entry 2. The leader has offered it the snapshot at 5. */
  function offering(limits: Partial<RaftLimits> = {}) {
    const b = OneCore.leader({ limits: { trailingBytes: 1, snapshotIdleMs: 5_000, ...limits } });
    commit(b, 3);
    const snapshot = b.compact();
    expect(b.act((core) => core.peerUp('c', 'boot'))).toEqual(['c snapshot term=1 5@1']);
    return { b, snapshot };
  }

  test('offers the snapshot again after exactly the retry time, counted from the last chunk', () => {
    const { b } = offering();
    pass(b, 1_500);
    b.act((core) => core.chunkSent('c'));
    b.hear('c', BEAT_REPLY);
    expect([pass(b, 1_999), b.hear('c', BEAT_REPLY)]).toEqual([[], []]);
    expect(pass(b, 1)).toEqual(['c snapshot term=1 5@1']);
  });

  test('offers nothing to a silent follower, until it replies', () => {
    const b = OneCore.leader({ limits: { trailingBytes: 1 } });
    commit(b, 3);
    b.compact();
    pass(b, 1_000);
    expect(b.act((core) => core.peerUp('c', 'boot'))).toEqual([]);
    expect(b.hear('c', BEAT_REPLY)).toEqual(['c snapshot term=1 5@1']);
  });

  test('goes on with entries only once the follower has the snapshot', () => {
    const { b } = offering();
    b.propose(1);
    const early = [has(4), refuses(5, [2, 1]), refuses(2, [2, 1], true), has(4, true)];
    expect([early.flatMap((reply) => b.hear('c', reply)), ofC(b)?.state]).toEqual([[], 'snapshot']);
    expect(b.hear('c', has(5, true))).toEqual(['c append term=1 prev=5@1 commit=5 [6@1]']);
  });

  test.each([
    [20, 6, '5@1'],
    [19, 8, '7@1'],
  ])(
    'with %i pinned bytes keeps the log from %i on, and offers the snapshot %s',
    (pinnedBytes, firstIndex, offered) => {
      const { b, snapshot } = offering({ pinnedBytes });
      commit(b, 2);
      b.compact();
      expect([b.core.log.firstIndex, b.writes.at(-1)?.pinned]).toEqual([firstIndex, [snapshot]]);
      pass(b, 1_999);
      b.hear('c', BEAT_REPLY);
      expect(pass(b, 1)).toEqual([`c snapshot term=1 ${offered}`]);
    },
  );

  test('keeps the data of the snapshot for exactly the idle time, however long it had led before', () => {
    const b = OneCore.leader({ limits: { trailingBytes: 1, snapshotIdleMs: 5_000 } });
    commit(b, 3);
    const snapshot = b.compact();
    pass(b, 4_000);
    b.act((core) => core.peerUp('c', 'boot'));
    b.hear('c', BEAT_REPLY);
    const pinnedAfter = (ms: number) => (pass(b, ms), b.propose(1), b.writes.at(-1)?.pinned);
    expect([pinnedAfter(4_999), pinnedAfter(1)]).toEqual([[snapshot], []]);
  });
});

test('a leader commits an entry of an earlier term only together with one of its own', () => {
  const b = OneCore.elected({ disk: diskOf([1, 1]) });
  expect([2, 3].map((index) => (b.hear('a', has(index)), b.core.log.commitIndex))).toEqual([0, 3]);
});

test.each([
  [3, ['c append term=1 prev=5@1 commit=5 []']],
  [2, ['c snapshot term=1 5@1']],
])(
  'a leader whose log begins at entry 6, and has sent %i entries after entry 2, compares the logs if it still can',
  (maxInflightMessages, sent) => {
    const b = OneCore.leader({ limits: { trailingBytes: 1, maxAppendEntries: 1, maxInflightMessages } });
    commit(b, 3);
    b.compact();
    b.tick(100);
    expect(b.hear('c', BEAT_REPLY)).toEqual(sent);
  },
);

test('a probe right at the start of the log is repeated without its entries', () => {
  const b = OneCore.elected();
  b.tick(100);
  expect(b.hear('c', BEAT_REPLY)).toEqual(['c append term=1 prev=0@0 commit=0 []']);
});
