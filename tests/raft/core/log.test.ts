import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { encodeConfiguration, type Entry, NO_MEMBERS } from '../../../raft/index.ts';
import { RaftLog } from '../../../raft/core/log.ts';
import { diskOf } from '../support/core-cluster.ts';

const CONFIGURATION = { ...NO_MEMBERS, voters: ['a'] };
const ALL = { maxEntries: Infinity, maxBytes: Infinity };

function logOf(terms: readonly number[], commit = 0): RaftLog {
  return new RaftLog(diskOf(terms, terms.at(-1) ?? 0, commit), CONFIGURATION);
}

const entry = (index: number, term: number): Entry => ({
  index,
  term,
  kind: 'command',
  data: new Uint8Array(4),
});

describe('the log in memory', () => {
  test('lastIndexWithTermAtMost matches a linear search from the end', async () => {
    const terms = fc
      .array(fc.integer({ min: 1, max: 6 }), { maxLength: 30 })
      .map((list) => list.sort((a, b) => a - b));
    await fc.assert(
      fc.property(terms, fc.nat(40), fc.nat(7), (list, from, term) => {
        let expected = Math.min(from, list.length);
        while (expected > 0 && (list[expected - 1] ?? 0) > term) expected -= 1;
        expect(logOf(list).lastIndexWithTermAtMost(from, term)).toBe(expected);
      }),
    );
  });

  test('a slice respects its limits but has at least one entry', () => {
    const log = logOf([]);
    log.append([entry(1, 1), entry(2, 1), entry(3, 1)]);
    const indexes = (maxEntries: number, maxBytes: number) =>
      log.slice(1, 3, { maxEntries, maxBytes }).map((each) => each.index);
    expect(indexes(2, 100)).toEqual([1, 2]);
    expect(indexes(9, 8)).toEqual([1, 2]);
    expect(indexes(9, 1)).toEqual([1]);
  });

  test('compaction keeps the trailing entries and the term before them', () => {
    const log = logOf([1, 1, 2, 2, 3, 3], 6);
    log.compact(
      { meta: { index: 5, term: 3, configuration: CONFIGURATION }, bytes: 0, crc: 0 },
      { maxEntries: 2, maxBytes: 100 },
    );
    expect(log).toMatchObject({ firstIndex: 4, snapshotIndex: 5, lastIndex: 6 });
    expect([2, 3, 4, 5, 6, 7].map((index) => log.termAt(index))).toEqual([null, 2, 2, 3, 3, null]);
    expect(() => log.slice(3, 6, ALL)).toThrow(/compacted/);
  });

  test('it counts the entry data that it has in memory', () => {
    const log = logOf([]);
    log.append([1, 2, 3, 4, 5].map((index) => entry(index, 1)));
    expect(log.bytes).toBe(20);
    log.commitTo(3);
    log.truncateFrom(5);
    expect(log.bytes).toBe(16);
    const snapshotAt = (index: number) => ({
      meta: { index, term: 1, configuration: CONFIGURATION },
      bytes: 1,
      crc: 0,
    });
    log.compact(snapshotAt(3), { maxEntries: 1, maxBytes: 100 });
    expect(log.bytes).toBe(8);
    log.install(snapshotAt(9));
    expect(log.bytes).toBe(0);
    const stored = { ...diskOf([], 1, 0), entries: [entry(1, 1), entry(2, 1)] };
    expect(new RaftLog(stored, CONFIGURATION).bytes).toBe(8);
  });

  test('entries that a snapshot covers are written no more', () => {
    const log = logOf([]);
    log.append([entry(1, 1), entry(2, 1), entry(3, 1)]);
    log.commitTo(3);
    const meta = { index: 2, term: 1, configuration: CONFIGURATION };
    log.compact({ meta, bytes: 0, crc: 0 }, { maxEntries: 5, maxBytes: 100 });
    expect(log.takeUnwritten(ALL).map(({ index }) => index)).toEqual([3]);
  });

  test('compaction keeps the entries that a follower will need, if the log still has them', () => {
    for (const [needed, first] of [
      [2, 3],
      [4, 5],
      [5, 6],
    ] as const) {
      const log = logOf([1, 1, 2, 2, 3, 3], 6);
      const snapshot = { meta: { index: 5, term: 3, configuration: CONFIGURATION }, bytes: 0, crc: 0 };
      log.compact(snapshot, { maxEntries: 0, maxBytes: 0 }, needed);
      expect(log.firstIndex).toBe(first);
      log.compact({ ...snapshot, meta: { ...snapshot.meta, index: 6 } }, { maxEntries: 0, maxBytes: 0 }, 1);
      expect(log.firstIndex, 'older entries are gone').toBe(first);
    }
  });

  test('after installing a snapshot only committed entries count as durable', () => {
    const log = logOf([1, 1, 1, 1], 2);
    log.install({ meta: { index: 9, term: 3, configuration: CONFIGURATION }, bytes: 0, crc: 0 });
    expect(log).toMatchObject({ firstIndex: 10, lastIndex: 9, lastTerm: 3, commitIndex: 9, durableIndex: 2 });
    expect(log.takeUnwritten(ALL)).toEqual([]);
    log.written();
    expect(log.durableIndex).toBe(9);
  });

  test('the log throws on gaps, decreasing terms, commits past the end and truncation of committed entries', () => {
    const log = logOf([1, 2], 1);
    expect(() => log.append([entry(4, 2)])).toThrow(/cannot follow/);
    expect(() => log.append([entry(3, 1)])).toThrow(/cannot follow/);
    expect(() => log.commitTo(3)).toThrow(/log ends at 2/);
    expect(() => log.truncateFrom(1)).toThrow(/up to 1 are committed/);
    expect(() => logOf([2, 1])).toThrow(/cannot follow/);
  });

  test('the trailing entries respect the limits on bytes and on entries', () => {
    const first = (maxEntries: number, maxBytes: number) => {
      const log = logOf([]);
      log.append(Array.from({ length: 10 }, (_, at) => entry(at + 1, 1)));
      log.commitTo(10);
      const meta = { index: 10, term: 1, configuration: CONFIGURATION };
      log.compact({ meta, bytes: 1, crc: 0 }, { maxEntries, maxBytes });
      return log.firstIndex;
    };
    expect(first(5, 100)).toBe(6);
    expect(first(5, 12)).toBe(8);
    expect(first(5, 11)).toBe(9);
    expect(first(0, 100)).toBe(11);
  });
});

describe('a log that has a snapshot', () => {
  const snapshotAt = (index: number, term: number) => ({
    meta: { index, term, configuration: CONFIGURATION },
    bytes: 0,
    crc: 0,
  });

  test('counts it as committed, whatever commit index was stored', () => {
    const log = new RaftLog(
      { ...diskOf([], 3, 1), snapshot: snapshotAt(5, 2), entries: [entry(6, 3)] },
      NO_MEMBERS,
    );
    log.commitTo(4);
    expect(log).toMatchObject({
      commitIndex: 5,
      durableIndex: 6,
      hasUnwritten: false,
      configuration: CONFIGURATION,
    });
    const queries = [
      [4, 9],
      [6, 1],
      [5, 2],
      [6, 2],
      [9, 3],
    ] as const;
    expect(queries.map(([index, term]) => log.lastIndexWithTermAtMost(index, term))).toEqual([0, 0, 5, 5, 6]);
  });

  test('refuses one from a peer that is not past its commit index, and its own with another term', () => {
    const log = logOf([1, 1, 1], 2);
    expect(() => log.install(snapshotAt(2, 1))).toThrow(/up to 2 are committed/);
    expect(() => log.compact(snapshotAt(2, 2), ALL)).toThrow(/does not match/);
  });

  test('does not count a write that began before it was installed', () => {
    const log = logOf([1], 1);
    log.append([entry(2, 1), entry(3, 1)]);
    log.takeUnwritten(ALL);
    log.install(snapshotAt(9, 2));
    log.written();
    expect(log.durableIndex).toBe(1);
  });
});

test('a truncation behind the write under way neither skips unwritten entries nor counts them as durable', () => {
  const log = logOf([1]);
  log.append([2, 3, 4, 5].map((index) => entry(index, 1)));
  log.takeUnwritten({ maxEntries: 1, maxBytes: Infinity });
  log.truncateFrom(5);
  expect(log.durableIndex).toBe(1);
  log.written();
  expect([log.durableIndex, log.takeUnwritten(ALL).map(({ index }) => index)]).toEqual([2, [3, 4]]);
});

test('a compaction writes no entry again, and forgets the configurations before it', () => {
  const log = logOf([]);
  log.append([
    { ...entry(1, 1), kind: 'config', data: encodeConfiguration(CONFIGURATION) },
    entry(2, 1),
    entry(3, 1),
  ]);
  log.takeUnwritten(ALL);
  log.commitTo(2);
  log.compact({ meta: { index: 2, term: 1, configuration: CONFIGURATION }, bytes: 0, crc: 0 }, ALL);
  expect(log.hasUnwritten).toBe(false);
  expect(() => log.configurationAt(0)).toThrow('was compacted');
});

test('a stored commit index past the end of the log commits only what is there', () => {
  expect(logOf([1, 1], 5).commitIndex).toBe(2);
});
