import { describe, expect, test } from 'vitest';
import type { Entry, Message, StoredState } from '../../raft/index.ts';
import { CoreCluster, diskOf, type CoreClusterOptions, groupOf } from './support/core-cluster.ts';
import { EMPTY_DISK } from './support/disk.ts';

const THREE = ['a', 'b', 'c'];
type Append = Extract<Message, { type: 'append' }>;

function entries(from: number, terms: readonly number[]): Entry[] {
  return terms.map((term, at) => {
    return {
      index: from + at,
      term,
      kind: 'command',
      data: new TextEncoder().encode(`e${from + at}@${term}`),
    };
  });
}

function append(
  from: string,
  to: string,
  term: number,
  prev: [number, number],
  list: readonly Entry[],
  commit = 0,
): Append {
  return { type: 'append', from, to, term, prevIndex: prev[0], prevTerm: prev[1], commit, entries: list };
}

function acks(cluster: CoreCluster, from: string, to: string): number[] {
  return cluster.sent.flatMap((each) =>
    each.type === 'appendReply' && each.success && !each.lost && each.from === from && each.to === to
      ? [each.index]
      : [],
  );
}

function behind(options: CoreClusterOptions = {}): CoreCluster {
  const cluster = new CoreCluster(THREE, options);
  cluster.elect('a');
  return cluster;
}

describe('hazards of replication', () => {
  test('hazard 14: figure 8: a leader does not commit an entry of an older term by counting', () => {
    const ids = ['a', 'b', 'c', 'd', 'e'];
    const old: StoredState = diskOf([1], 2);
    const cluster = new CoreCluster(ids, {
      limits: { maxAppendEntries: 1 },
      disks: { a: diskOf([1, 2], 3), b: old, c: old, d: old, e: diskOf([1, 3], 3) },
    });
    cluster.isolate('d');
    cluster.isolate('e');
    cluster.timeout('a');
    // The no-op of term 4 reaches no member, so a majority has entry 2 of term 2 but nothing newer.
    cluster.run(400, (each) => {
      const carriesNoop = each.type === 'append' && each.entries.some((entry) => entry.term === 4);
      return carriesNoop && cluster.core(each.to).log.lastIndex >= 2;
    });
    expect(cluster.core('a').role).toBe('leader');
    expect(cluster.core('a').progress()).toMatchObject({ b: { match: 2 }, c: { match: 2 } });
    expect(cluster.core('a').log.commitIndex).toBe(0);
    cluster.crash('a');
    cluster.heal();
    for (const id of ['b', 'c', 'd']) cluster.tick(id, cluster.limits.electionTimeoutMs);
    cluster.run(6_000);
    const leader = ids.find((id) => id !== 'a' && cluster.core(id).role === 'leader');
    expect(leader).toBeDefined();
    cluster.restart('a');
    cluster.run(3_000);
    for (const id of ids) expect(cluster.of(id).items).toEqual(cluster.of('a').items);
  });

  test('hazard 14: figure 8 (e): once an entry of its own term commits, the entries before it are safe', () => {
    const old: StoredState = diskOf([1], 2);
    const cluster = new CoreCluster(['a', 'b', 'c', 'd', 'e'], {
      disks: { a: diskOf([1, 2], 3), b: diskOf([1, 2], 2), c: old, d: old, e: diskOf([1, 3], 3) },
    });
    cluster.isolate('e');
    cluster.timeout('a');
    cluster.deliverAll();
    expect(cluster.core('a').log.commitIndex).toBeGreaterThanOrEqual(3);
    cluster.crash('a');
    cluster.heal();
    cluster.run(8_000);
    expect(cluster.core('e').role).not.toBe('leader');
    expect(cluster.terms('e').slice(0, 2)).toEqual([1, 2]);
  });

  test('hazard 15: a late append that matches keeps the entries after it', () => {
    const cluster = new CoreCluster(THREE, { disks: { b: diskOf([1, 1, 1, 1, 1, 1, 1, 1, 1, 1], 1) } });
    cluster.deliver(append('a', 'b', 1, [3, 1], entries(4, [1, 1])));
    expect(cluster.terms('b')).toHaveLength(10);
    expect(acks(cluster, 'b', 'a')).toEqual([5]);
    expect(cluster.of('b').disk.entries).toHaveLength(10);
  });

  test('hazard 15: a follower truncates only at a conflict, from that entry on', () => {
    const cluster = new CoreCluster(THREE, { disks: { b: diskOf([1, 1, 1, 1, 1, 1], 1) } });
    cluster.deliver(append('a', 'b', 2, [2, 1], entries(3, [1, 2])));
    expect(cluster.terms('b')).toEqual([1, 1, 1, 2]);
    expect(cluster.of('b').disk.entries.map((each) => each.term)).toEqual([1, 1, 1, 2]);
  });

  test('hazard 16: a follower never sends an acknowledgement for truncated entries', () => {
    const cluster = new CoreCluster(THREE, { disks: { b: diskOf([1, 1, 1, 1, 1, 1, 1, 1], 1) } });
    cluster.of('b').held = true;
    cluster.deliver(append('a', 'b', 2, [8, 1], entries(9, [2])));
    cluster.finishWrite('b');
    cluster.sent = [];
    cluster.deliver(append('a', 'b', 2, [9, 2], entries(10, [2])));
    cluster.deliver(append('c', 'b', 3, [8, 1], entries(9, [3])));
    cluster.finishWrite('b');
    cluster.finishWrite('b');
    expect(acks(cluster, 'b', 'a')).toEqual([]);
    expect(acks(cluster, 'b', 'c').at(-1)).toBe(9);
    expect(cluster.of('b').disk.entries.map((each) => each.term)).toEqual([1, 1, 1, 1, 1, 1, 1, 1, 3]);
  });

  test.each([1, 8])(
    'hazard 17: back-off takes at most one round per term plus one (terms of %i entries)',
    (length) => {
      const long = (...terms: number[]) =>
        diskOf(
          terms.flatMap((term) => Array.from({ length }, () => term)),
          4,
        );
      const disks = {
        a: long(1, 2, 4, 4, 4, 4),
        b: long(1, 2, 2, 3, 3, 3, 3, 3, 3),
        c: long(1, 2, 4, 4, 4, 4),
      };
      const cluster = new CoreCluster(THREE, { disks });
      cluster.isolate('b');
      cluster.timeout('a');
      cluster.deliverAll();
      cluster.heal();
      cluster.sent = [];
      cluster.run(1_000);
      const refusals = cluster.sent.filter((each) => each.type === 'appendReply' && !each.success);
      expect(refusals.length).toBeGreaterThan(0);
      expect(refusals.length).toBeLessThanOrEqual(4);
      expect(cluster.terms('b')).toEqual(cluster.terms('a'));
    },
  );

  test('hazard 17: if every refusal arrives ten times and late, next stays above match', () => {
    const cluster = new CoreCluster(THREE, {
      disks: {
        a: diskOf([1, 2, 4, 4, 4, 4], 4),
        b: diskOf([1, 2, 2, 3, 3, 3, 3, 3, 3], 4),
        c: diskOf([1, 2, 4, 4, 4, 4], 4),
      },
    });
    cluster.isolate('b');
    cluster.timeout('a');
    cluster.deliverAll();
    cluster.heal();
    cluster.run(400);
    const refusals = cluster.sent.filter(
      (each) => each.type === 'appendReply' && !each.success && each.from === 'b',
    );
    for (const refusal of refusals.flatMap((each) => Array.from({ length: 10 }, () => each))) {
      cluster.deliver(refusal);
      const progress = cluster.core('a').progress()['b']!;
      expect(progress.next).toBeGreaterThan(progress.match);
      expect(progress.match).toBe(cluster.core('a').log.lastIndex);
    }
  });

  test('hazard 17: a refusal sent before a snapshot was installed does no harm', () => {
    const cluster = behind({ limits: { trailingEntries: 1, trailingBytes: 8, snapshotEveryEntries: 10 } });
    cluster.isolate('b');
    cluster.propose('a', ...Array.from({ length: 20 }, (_, at) => `x${at}`));
    cluster.run(300);
    cluster.compact('a');
    cluster.heal();
    cluster.run(600);
    const refusal = cluster.sent.find(
      (each) => each.type === 'appendReply' && !each.success && each.from === 'b',
    )!;
    expect(cluster.trace.some((line) => line.startsWith('b restores'))).toBe(true);
    const before = cluster.core('a').progress()['b']!;
    cluster.deliver(refusal);
    expect(cluster.core('a').progress()['b']).toMatchObject({
      state: 'replicate',
      match: before.match,
      next: before.next,
    });
  });

  test('hazard 18: a follower that lost acknowledged entries keeps running, neither votes nor acknowledges, and asks for them again', () => {
    const cluster = behind();
    cluster.propose('a', 'x', 'y', 'z');
    cluster.run(200);
    const { disk } = cluster.of('b');
    cluster.crash('b');
    cluster.restart('b', {
      ...disk,
      hardState: { ...disk.hardState, commit: 0 },
      entries: disk.entries.slice(0, 2),
    });
    cluster.of('b').held = true;
    cluster.sent = [];
    cluster.run(100);
    expect(cluster.core('b').hasLostEntries).toBe(true);
    cluster.deliver({
      type: 'vote',
      from: 'c',
      to: 'b',
      term: 1,
      lastIndex: 99,
      lastTerm: 9,
      transfer: true,
    });
    cluster.deliver({ type: 'preVote', from: 'c', to: 'b', term: 9, lastIndex: 99, lastTerm: 9 });
    expect(cluster.sent.some((each) => 'granted' in each && each.granted)).toBe(false);
    expect(acks(cluster, 'b', 'a')).toEqual([]);
    expect(cluster.core('a').progress()['b']).toMatchObject({ lost: true, match: 0 });
    cluster.of('b').held = false;
    cluster.finishWrite('b');
    cluster.run(400);
    expect(cluster.core('b').hasLostEntries).toBe(false);
    expect(cluster.core('a').progress()['b']).toMatchObject({
      lost: false,
      match: cluster.core('a').log.lastIndex,
    });
    expect(cluster.of('b').items).toEqual(cluster.of('a').items);
  });

  test('hazard 18: a follower acknowledges nothing until it has all of its lost entries again', () => {
    const cluster = behind({ limits: { maxAppendEntries: 1 } });
    const last = cluster.propose('a', 'x', 'y', 'z') + 2;
    cluster.run(200);
    const { disk } = cluster.of('b');
    const entriesLeft = disk.entries.slice(0, last - 3);
    cluster.restart('b', { ...disk, hardState: { ...disk.hardState, commit: 0 }, entries: entriesLeft });
    cluster.sent = [];
    cluster.run(500, (each) => each.type === 'append' && each.to === 'b' && each.entries[0]?.index === last);
    expect(cluster.of('b').disk.entries).toHaveLength(last - 1);
    expect(acks(cluster, 'b', 'a')).toEqual([]);
    cluster.run(2_500);
    expect(acks(cluster, 'b', 'a').at(-1)).toBe(last);
  });

  test('hazard 18: a follower grants no vote and no pre-vote until it has its lost entries again', () => {
    const cluster = new CoreCluster(THREE, { disks: { b: diskOf([1, 1], 1) } });
    cluster.deliver({ type: 'heartbeat', from: 'a', to: 'b', term: 1, commit: 5, round: 1 });
    expect(cluster.core('b').hasLostEntries).toBe(true);
    cluster.tick('b', 900);
    cluster.tick('b', 900);
    cluster.deliver({ type: 'preVote', from: 'c', to: 'b', term: 9, lastIndex: 99, lastTerm: 9 });
    cluster.deliver({
      type: 'vote',
      from: 'c',
      to: 'b',
      term: 9,
      lastIndex: 99,
      lastTerm: 9,
      transfer: true,
    });
    const answers = cluster.sent.flatMap((each) =>
      'granted' in each ? [`${each.type} ${each.granted}`] : [],
    );
    expect(answers).toEqual(['preVoteReply false', 'voteReply false']);
    expect(cluster.sent.some((each) => each.type === 'heartbeatReply')).toBe(false);
  });

  test('hazard 18: nothing commits through a follower that has lost entries', () => {
    const cluster = behind();
    cluster.propose('a', 'x', 'y', 'z');
    cluster.run(200);
    const { disk } = cluster.of('b');
    cluster.restart('b', {
      ...disk,
      hardState: { ...disk.hardState, commit: 0 },
      entries: disk.entries.slice(0, 2),
    });
    cluster.of('b').held = true;
    cluster.isolate('c');
    const before = cluster.core('a').log.commitIndex;
    cluster.run(200);
    cluster.propose('a', 'more');
    cluster.run(400);
    expect(cluster.core('a').log.commitIndex).toBe(before);
  });

  test('hazard 18: a member notices at start that its log is shorter than its stored commit index', () => {
    const cluster = new CoreCluster(THREE, { disks: { a: diskOf([1, 1], 1), b: diskOf([1, 1], 1, 5) } });
    expect(cluster.core('b').hasLostEntries).toBe(true);
    cluster.timeout('b');
    expect(cluster.core('b').role).toBe('follower');
  });

  test('hazard 18: a member that ends between two writes does not take its unwritten entries for lost ones', () => {
    const cluster = behind({ limits: { maxWriteEntries: 1 } });
    cluster.isolate('b');
    cluster.propose('a', 'x', 'y', 'z');
    cluster.run(300);
    cluster.heal();
    cluster.of('b').held = true;
    cluster.run(300);
    expect(cluster.core('b').log.commitIndex).toBe(cluster.core('a').log.commitIndex);
    cluster.finishWrite('b');
    cluster.crash('b');
    cluster.restart('b');
    expect(cluster.core('b').log.lastIndex).toBeLessThan(cluster.core('a').log.commitIndex);
    expect(cluster.core('b').hasLostEntries).toBe(false);
  });

  test('hazard 18: a member restored from an older disk commits nothing before its log was compared', () => {
    const cluster = new CoreCluster(['a', 'b', 'c', 'd', 'e']);
    cluster.elect('a');
    for (const id of ['b', 'd', 'e']) for (const other of ['a', 'c']) cluster.cut(id, other);
    cluster.propose('a', 'on a and c alone');
    cluster.deliverAll();
    const older = cluster.of('c').disk;
    cluster.crash('a');
    cluster.run(4_000);
    cluster.heal();
    cluster.run(500);
    const leader = ['b', 'd', 'e'].find((id) => cluster.core(id).role === 'leader')!;
    expect(older.entries).toHaveLength(cluster.core(leader).log.lastIndex);
    cluster.restart('c', older);
    cluster.tick(leader, 100);
    cluster.deliverAll();
    expect(cluster.of('c').items).toEqual(cluster.of(leader).items);
  });

  test('hazard 18: a leader sends uncommitted entries again to a follower whose disk lost them', () => {
    const cluster = new CoreCluster(['a', 'b', 'c', 'd', 'e']);
    cluster.elect('a');
    const older = cluster.of('b').disk;
    for (const id of ['c', 'd', 'e']) cluster.cut('a', id);
    const lost = cluster.propose('a', 'on a and b alone');
    cluster.deliverAll();
    expect(cluster.core('a').progress()['b']?.match).toBe(lost);
    cluster.restart('b', older);
    cluster.run(300);
    cluster.propose('a', 'after it');
    cluster.run(300);
    expect(cluster.core('a').log.commitIndex).toBeLessThan(lost);
    expect(cluster.terms('b')).toEqual(cluster.terms('a'));
    expect(cluster.core('a').progress()['b']).toMatchObject({ state: 'replicate', match: lost + 1 });
  });

  test('hazard 19: if entries are replaced and then restored, the first write does not make them durable', () => {
    const cluster = new CoreCluster(THREE, { disks: { b: diskOf([1, 1, 1, 1], 1) } });
    const b = cluster.of('b');
    b.held = true;
    cluster.deliver(append('a', 'b', 1, [4, 1], entries(5, [1])));
    cluster.deliver(append('c', 'b', 2, [4, 1], entries(5, [2])));
    cluster.deliver(append('a', 'b', 3, [4, 1], entries(5, [1])));
    cluster.finishWrite('b');
    expect(b.core.log.durableIndex).toBe(4);
    expect(acks(cluster, 'b', 'a')).not.toContain(5);
    cluster.finishWrite('b');
    expect(b.core.log.durableIndex).toBe(5);
    expect(acks(cluster, 'b', 'a').at(-1)).toBe(5);
  });

  test('hazard 19: a leader counts its own entries only once they are on its disk', () => {
    const cluster = behind();
    cluster.crash('c');
    cluster.of('a').held = true;
    const index = cluster.propose('a', 'x');
    cluster.run(300);
    expect(cluster.core('a').progress()['b']?.match).toBe(index);
    expect(cluster.core('a').log.commitIndex).toBe(index - 1);
    cluster.finishWrite('a');
    expect(cluster.core('a').log.commitIndex).toBe(index);
  });

  test('hazard 20: a single voter applies and confirms nothing until its write is on disk', () => {
    const cluster = new CoreCluster(['a']);
    cluster.timeout('a');
    cluster.of('a').held = true;
    const index = cluster.propose('a', 'x');
    cluster.act('a', (core) => core.readIndex(1));
    expect(cluster.core('a').log.commitIndex).toBe(index - 1);
    expect(cluster.of('a').applied).toBe(index - 1);
    cluster.finishWrite('a');
    expect(cluster.of('a').items.at(-1)).toBe(`${index}@1 x`);
  });

  test.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12])(
    'hazard 20: a crash around write %i under load loses no acknowledged entry',
    (at) => {
      for (const synced of [true, false]) {
        const cluster = behind({ limits: { maxWriteEntries: 2, maxAppendEntries: 2 } });
        const victim = at % 2 === 0 ? 'b' : 'a';
        cluster.of(victim).held = true;
        for (let round = 0; round < at; round++) {
          if (cluster.core('a').role === 'leader')
            cluster.propose('a', `x${round}`, `y${round}`, `z${round}`);
          cluster.run(50);
          if (round < at - 1 || synced) cluster.finishWrite(victim);
        }
        const before = cluster.of(victim).items.slice();
        cluster.of(victim).held = false;
        cluster.crash(victim);
        cluster.run(3_000);
        cluster.restart(victim);
        cluster.run(3_000);
        const all = THREE.map((id) => cluster.of(id).items);
        expect(all[0]!.slice(0, before.length)).toEqual(before);
        expect(all[1]).toEqual(all[0]);
        expect(all[2]).toEqual(all[0]);
      }
    },
  );

  test('hazard 21: a follower compacted to i50 takes 51…60 from an append of 41…60', () => {
    const configuration = groupOf(THREE);
    const snapshot = { meta: { index: 50, term: 1, configuration }, bytes: 0, crc: 0 };
    const disk: StoredState = { ...EMPTY_DISK, hardState: { term: 1, votedFor: null, commit: 50 }, snapshot };
    const cluster = new CoreCluster(THREE, { disks: { b: disk } });
    cluster.deliver(
      append(
        'a',
        'b',
        1,
        [40, 1],
        entries(
          41,
          Array.from({ length: 20 }, () => 1),
        ),
      ),
    );
    expect(cluster.core('b').log.lastIndex).toBe(60);
    expect(acks(cluster, 'b', 'a').at(-1)).toBe(60);
    expect(cluster.of('b').disk.entries.map((each) => each.index)).toEqual([
      51, 52, 53, 54, 55, 56, 57, 58, 59, 60,
    ]);
  });

  test('hazard 26: a member refuses to compact past its commit index, or twice at the same index', () => {
    const cluster = behind();
    cluster.propose('a', 'x', 'y');
    cluster.deliverAll();
    cluster.isolate('a');
    cluster.propose('a', 'not committed');
    const { core } = cluster.of('a');
    expect(core.log.lastIndex).toBe(core.log.commitIndex + 1);
    const { commitIndex } = core.log;
    const snapshot = { meta: core.snapshotAt(commitIndex), bytes: 0, crc: 0 };
    expect(() => core.snapshotAt(commitIndex + 1)).toThrow(/no snapshot can be taken/);
    const ahead = { ...snapshot, meta: { ...snapshot.meta, index: commitIndex + 1 } };
    expect(() => core.compact(ahead)).toThrow(/does not match this log/);
    core.compact(snapshot);
    expect(() => core.snapshotAt(commitIndex)).toThrow(/no snapshot can be taken/);
  });

  test('a follower behind the start of the log gets the whole snapshot and continues from there', () => {
    const cluster = behind({ limits: { trailingEntries: 2, trailingBytes: 40, snapshotEveryEntries: 10 } });
    cluster.isolate('c');
    cluster.propose('a', ...Array.from({ length: 30 }, (_, at) => `x${at}`));
    cluster.run(300);
    cluster.compact('a');
    expect(cluster.core('a').log.firstIndex).toBe(cluster.of('a').applied - 1);
    cluster.heal();
    cluster.run(500);
    cluster.propose('a', 'after');
    cluster.run(200);
    expect(cluster.of('c').items).toEqual(cluster.of('a').items);
    expect(cluster.of('c').disk.snapshot?.meta.index).toBe(cluster.core('a').log.snapshotIndex);
  });

  test('a follower continues right after a snapshot behind which the leader keeps no entries', () => {
    const cluster = behind({ limits: { trailingEntries: 0, trailingBytes: 8, snapshotEveryEntries: 10 } });
    cluster.isolate('c');
    for (let at = 0; at < 10; at += 1) cluster.propose('a', `x${at}`);
    cluster.run(300);
    cluster.compact('a');
    cluster.propose('a', 'after');
    cluster.heal();
    cluster.run(500);
    expect(cluster.core('a').progress()['c']).toMatchObject({ state: 'replicate' });
    expect(cluster.of('c').items).toEqual(cluster.of('a').items);
  });

  test('a snapshot that the log already covers advances the commit index and keeps later entries', () => {
    const disk = diskOf([1, 1, 1, 1, 1, 1], 1);
    const cluster = new CoreCluster(THREE, { disks: { a: disk, b: disk } });
    const configuration = groupOf(THREE);
    const snapshot = { meta: { index: 4, term: 1, configuration }, bytes: 2, crc: 0 };
    cluster.deliver({ type: 'snapshot', from: 'a', to: 'b', term: 1, snapshot });
    expect(cluster.terms('b')).toEqual([1, 1, 1, 1, 1, 1]);
    expect(cluster.core('b').log.commitIndex).toBe(4);
    expect(cluster.of('b').disk.snapshot).toBeNull();
    expect(acks(cluster, 'b', 'a')).toEqual([4]);
  });

  test('a leader ignores an acknowledgement past the end of its log', () => {
    const cluster = behind();
    const { match, next } = cluster.core('a').progress()['b']!;
    const index = cluster.core('a').log.lastIndex + 1;
    const hint = { hintIndex: 0, hintTerm: 0, lost: false };
    cluster.deliver({ type: 'appendReply', from: 'b', to: 'a', term: 1, success: true, index, ...hint });
    expect(cluster.core('a').progress()['b']).toMatchObject({ match, next });
    // Nor does it count for the entry that takes its index later.
    cluster.isolate('a');
    cluster.propose('a', 'on a alone');
    cluster.deliverAll();
    expect(cluster.core('a').log.commitIndex).toBeLessThan(index);
  });

  test('a leader limits unanswered appends in messages and in bytes', () => {
    const limits = {
      maxAppendEntries: 1,
      maxInflightMessages: 4,
      maxAppendBytes: 100,
      maxInflightBytes: 250,
      maxEntryBytes: 200,
    };
    const cluster = behind({ limits });
    cluster.propose('a', ...Array.from({ length: 20 }, (_, at) => `${at}`));
    expect(cluster.core('a').progress()['b']?.inflightMessages).toBe(4);
    cluster.run(500);
    cluster.propose('a', ...Array.from({ length: 20 }, () => 'x'.repeat(90)));
    expect(cluster.core('a').progress()['b']).toMatchObject({ inflightMessages: 3, inflightBytes: 270 });
    cluster.run(1_000);
    expect(cluster.of('b').items).toEqual(cluster.of('a').items);
  });

  test('peers at the same index share one run of entries, with the bytes that were proposed', () => {
    const cluster = behind();
    const data = new TextEncoder().encode('shared');
    cluster.act('a', (core) => core.propose([data]));
    const [first, second] = cluster.wire.filter((each) => each.type === 'append');
    expect(first?.entries).toBe(second?.entries);
    expect(first?.entries[0]?.data).toBe(data);
    expect(cluster.of('a').disk.entries.at(-1)?.data).toBe(data);
  });

  test('a leader sends lost appends again after a heartbeat', () => {
    const cluster = behind();
    cluster.propose('a', 'x');
    cluster.deliverAll((each) => each.type === 'append');
    cluster.run(300);
    expect(cluster.of('b').items.at(-1)).toMatch(/ x$/);
    expect(cluster.of('c').items.at(-1)).toMatch(/ x$/);
  });

  test('a follower gets the snapshot if its lost appends were compacted before the leader noticed', () => {
    const limits = {
      maxAppendEntries: 1,
      maxInflightMessages: 4,
      trailingEntries: 2,
      trailingBytes: 40,
      snapshotEveryEntries: 10,
    };
    const cluster = behind({ limits });
    cluster.propose('a', ...Array.from({ length: 30 }, (_, at) => `x${at}`));
    cluster.deliverAll((message) => message.type === 'append' && message.to === 'c');
    cluster.compact('a');
    const { state, next, inflightMessages } = cluster.core('a').progress()['c'] ?? {};
    expect({ state, inflightMessages }).toEqual({ state: 'replicate', inflightMessages: 4 });
    expect(next).toBeLessThan(cluster.core('a').log.firstIndex);
    cluster.run(500);
    expect(cluster.of('c').items).toEqual(cluster.of('a').items);
  });

  test('a heartbeat never carries a commit index that its receiver has not acknowledged', () => {
    const cluster = behind();
    cluster.isolate('c');
    cluster.propose('a', 'x', 'y');
    cluster.run(300);
    const match = cluster.core('a').progress()['c']?.match ?? 0;
    expect(match).toBeLessThan(cluster.core('a').log.commitIndex);
    const toC = cluster.sent.filter((each) => each.type === 'heartbeat' && each.to === 'c');
    expect(toC.at(-1)).toMatchObject({ commit: match });
  });
});

describe('peers on slow or busy links', () => {
  const compacting = { limits: { trailingEntries: 2, trailingBytes: 40, snapshotEveryEntries: 10 } };

  /** Member c comes back with yesterday's disk, which ends before the log of the leader a begins. */
  function lostAndCompacted(): CoreCluster {
    const cluster = behind(compacting);
    const old = cluster.of('c').disk;
    for (let at = 0; at < 20; at += 1) cluster.propose('a', `x${at}`);
    cluster.deliverAll();
    cluster.run(300);
    cluster.compact('a');
    cluster.crash('c');
    cluster.restart('c', old);
    cluster.act('a', (core) => core.peerUp('c', 'boot2'));
    return cluster;
  }

  const snapshotsSent = (cluster: CoreCluster): number =>
    cluster.sent.filter((each) => each.type === 'snapshot').length;

  test('a member that lost acknowledged entries gets the snapshot once if the leader has compacted them', () => {
    const cluster = lostAndCompacted();
    cluster.run(3_000);
    expect(cluster.core('c').log.commitIndex).toBe(cluster.core('a').log.commitIndex);
    expect(cluster.core('c').hasLostEntries).toBe(false);
    expect(snapshotsSent(cluster)).toBe(1);
  });

  test('a leader repeats a lost snapshot to such a member after the retry time, not earlier', () => {
    const cluster = lostAndCompacted();
    const isSnapshot = (message: Message): boolean => message.type === 'snapshot';
    cluster.run(cluster.limits.snapshotRetryMs - 100, isSnapshot);
    expect(cluster.core('c').hasLostEntries).toBe(true);
    expect(cluster.core('a').progress()['c']).toMatchObject({ state: 'snapshot', lost: true, match: 0 });
    expect(snapshotsSent(cluster)).toBe(1);
    cluster.run(3_000);
    expect(snapshotsSent(cluster)).toBe(2);
    expect(cluster.core('c').hasLostEntries).toBe(false);
    expect(cluster.core('c').log.commitIndex).toBe(cluster.core('a').log.commitIndex);
  });

  test('each repetition of a lost snapshot has the whole retry time', () => {
    const cluster = lostAndCompacted();
    cluster.run(3 * cluster.limits.snapshotRetryMs - 500, (message) => message.type === 'snapshot');
    expect(snapshotsSent(cluster)).toBe(3);
  });

  test('a leader repeats a snapshot to such a member when its socket closes and reopens', () => {
    const cluster = lostAndCompacted();
    cluster.run(300, (message) => message.type === 'snapshot');
    expect(snapshotsSent(cluster)).toBe(1);
    cluster.act('a', (core) => core.peerUp('c', 'boot3'));
    cluster.run(1_000);
    expect(snapshotsSent(cluster)).toBe(2);
    expect(cluster.core('c').hasLostEntries).toBe(false);
  });

  test('a new leader probes a silent follower before it sends the snapshot', () => {
    const cluster = behind({ limits: { trailingEntries: 10, snapshotEveryEntries: 10 } });
    for (let at = 0; at < 20; at += 1) cluster.propose('a', `x${at}`);
    cluster.deliverAll();
    cluster.run(300);
    for (const id of THREE) cluster.compact(id);
    cluster.crash('a');
    cluster.run(4_000);
    const leader = cluster.core('b').role === 'leader' ? 'b' : 'c';
    cluster.restart('a');
    cluster.act(leader, (core) => core.peerUp('a', 'boot2'));
    cluster.run(500);
    expect(cluster.core('a').log.lastIndex).toBe(cluster.core(leader).log.lastIndex);
    expect(cluster.sent.filter((each) => each.type === 'snapshot')).toHaveLength(0);
  });

  test('late replies to heartbeats of an earlier term do not make the leader repeat its entries', () => {
    const cluster = behind();
    cluster.propose('a', 'x');
    cluster.take((each) => each.to === 'c');
    const term = cluster.core('a').term - 1;
    for (const round of [1, 2, 3])
      cluster.deliver({ type: 'heartbeat', from: 'a', to: 'c', term, commit: 0, round });
    const replies = cluster.take((each) => each.from === 'c');
    expect(replies).toHaveLength(3);
    for (const reply of replies) cluster.deliver(reply);
    expect(cluster.take((each) => each.to === 'c')).toEqual([]);
  });

  test('read rounds do not repeat the entries of a probe under way', () => {
    const cluster = behind();
    cluster.act('a', (core) => core.peerDown('c'));
    cluster.propose('a', 'x', 'y', 'z');
    cluster.deliverAll((each) => each.to === 'c');
    cluster.act('a', (core) => core.peerUp('c', 'boot2'));
    const appends = cluster.take((each) => each.type === 'append' && each.to === 'c');
    expect(appends).toHaveLength(1);
    for (let key = 1; key <= 20; key += 1) {
      cluster.act('a', (core) => core.readIndex(key));
      cluster.deliverAll();
    }
    const since = cluster.sent.slice(cluster.sent.indexOf(appends[0]!) + 1);
    expect(since.filter((each) => each.type === 'append' && each.to === 'c')).toEqual([]);
    cluster.run(300);
    expect(cluster.core('c').log.lastIndex).toBe(cluster.core('a').log.lastIndex);
  });
});
