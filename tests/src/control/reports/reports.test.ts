import { describe, expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../../../placement/model/index.ts';
import { OffsetBook } from '../../../../src/control/reports/offset-book.ts';
import type { AssignmentRow, BrokerRow } from '../../../../src/state/index.ts';
import { assignmentRow, staged } from '../../../support/rows.ts';

const ROW = assignmentRow('stream:orders/0', ['b1', 'b2'], {
  inSync: ['b1'],
  move: staged({ copied: true, startedAtMs: 100, progressAtMs: 100 }),
});

const NOBODY = {
  leasedUntilMs: new Map<string, number>(),
  unheard: new Set<string>(),
  unconfirmed: new Map(),
};

const brokers = (incarnation: number): Map<string, BrokerRow> =>
  new Map([['b2', { id: 'b2', incarnation } as unknown as BrokerRow]]);

describe('the progress of a move', () => {
  function reporting(incarnation = 1) {
    const book = new OffsetBook(1_000);
    return (nowMs: number, offset: number, patch: { row?: AssignmentRow; incarnation?: number } = {}) => {
      const row = patch.row ?? ROW;
      const registered = brokers(patch.incarnation ?? incarnation);
      book.note(
        { shard: row.shard, generation: row.generation, leaderOffset: 900, followers: { b2: offset } },
        row,
        { destination: registered.get('b2'), nowMs, policy: DEFAULT_POLICY },
      );
      return book.view([row], registered, NOBODY).shards.get(row.shard)?.progressAtMs;
    };
  }

  it('counts only when the offset of the copy rises', () => {
    const progressAfter = reporting();
    expect(progressAfter(2_000, 10)).toBe(2_000);
    expect(progressAfter(3_000, 10)).toBe(2_000);
    expect(progressAfter(4_000, 11)).toBe(4_000);
    // A truncated copy makes progress again only once it passes its highest offset.
    expect(progressAfter(5_000, 4)).toBe(4_000);
    expect(progressAfter(6_000, 11)).toBe(4_000);
    expect(progressAfter(7_000, 12)).toBe(7_000);
  });

  it('is kept at a new generation of the row, and starts again with a new incarnation or a new move', () => {
    const progressAfter = reporting();
    progressAfter(2_000, 10);
    expect(progressAfter(3_000, 10, { row: { ...ROW, generation: 6 } })).toBe(2_000);
    expect(progressAfter(4_000, 10, { incarnation: 2 })).toBe(4_000);
    const { move } = ROW;
    if (move === null) throw new Error('the row has a move');
    const again = { ...ROW, move: { ...move, startedAtMs: 4_500 } };
    expect(progressAfter(5_000, 10, { row: again, incarnation: 2 })).toBe(5_000);
  });
});

describe('the offsets of a shard', () => {
  function noted() {
    const book = new OffsetBook(1_000);
    const note = (followers: Record<string, number>, row = ROW, nowMs = 2_000): boolean =>
      book.note({ shard: row.shard, generation: row.generation, leaderOffset: 900, followers }, row, {
        destination: brokers(1).get('b2'),
        nowMs,
        policy: DEFAULT_POLICY,
      });
    const seen = (row = ROW) => book.view([row], brokers(1), NOBODY).shards.get(row.shard);
    return { book, note, seen };
  }

  it('are kept only for brokers that have a copy of it', () => {
    const { book, note } = noted();
    note({ b2: 5, stranger: 7 });
    expect(book.offsets(ROW.shard)).toMatchObject({ generation: ROW.generation, leaderOffset: 900 });
    expect(book.offsets(ROW.shard)?.followers).toEqual({ b2: 5 });
  });

  it('give a lag only for the reported generation and destination, and never a negative one', () => {
    const { note, seen } = noted();
    expect(seen()).toMatchObject({ lagRecords: null, copiedPerSecond: null, progressAtMs: 1_000 });
    note({});
    expect(seen()?.lagRecords).toBeNull();
    note({ b2: 901 });
    expect(seen()?.lagRecords).toBe(0);
    expect(seen({ ...ROW, generation: 9 })).toMatchObject({ generation: 9, lagRecords: null });
  });

  it('say nothing about the rate and progress of a move to another broker', () => {
    const { note, seen } = noted();
    note({ b2: 100 });
    note({ b2: 200 }, ROW, 4_000);
    expect(seen()).toMatchObject({ copiedPerSecond: 50, progressAtMs: 4_000 });
    expect(seen({ ...ROW, move: staged({ to: 'b' }) })).toMatchObject({
      copiedPerSecond: null,
      progressAtMs: 1_000,
    });
  });

  it('never give a negative rate for a copy that was truncated', () => {
    const { note, seen } = noted();
    note({ b2: 100 });
    note({ b2: 10 }, ROW, 4_000);
    expect(seen()?.copiedPerSecond).toBe(0);
  });

  it('of a new move show progress from its own first offset on', () => {
    const { note, seen } = noted();
    const again = { ...ROW, move: staged({ startedAtMs: 2_500 }) };
    note({ b2: 800 });
    note({ b2: 1 }, again, 3_000);
    note({ b2: 2 }, again, 4_000);
    expect(seen(again)?.progressAtMs).toBe(4_000);
  });

  it('affect the plan when the destination catches up or falls behind, and again at a new generation', () => {
    const { note } = noted();
    expect([900, 900, 0, 0, 900].map((b2) => note({ b2 }))).toEqual([true, false, true, false, true]);
    expect(note({ b2: 900 }, { ...ROW, generation: 9 })).toBe(true);
    expect(note({ b2: 900 }, { ...ROW, move: null })).toBe(false);
  });

  it('show that the destination has left the in-sync set during this fence', () => {
    const { note, seen } = noted();
    const fenced = { ...ROW, state: 'draining', epoch: 7, move: staged({ step: 'fenced' }) } as const;
    const inSync = { ...fenced, inSync: ['b1', 'b2'] };
    note({}, fenced);
    expect(seen(fenced)?.destinationFellBehind).toBe(false);
    note({}, inSync);
    expect(seen(inSync)?.destinationFellBehind).toBe(false);
    expect(seen(fenced)?.destinationFellBehind).toBe(true);
    note({}, fenced);
    expect(seen(fenced)?.destinationFellBehind).toBe(true);
    expect(seen({ ...fenced, epoch: 9 })?.destinationFellBehind).toBe(false);
  });

  it('come with whether the leader has drained, and whether the destination is a newer process', () => {
    const { seen } = noted();
    expect(seen({ ...ROW, stagedIncarnation: 1 })).toMatchObject({
      drained: false,
      destinationRenewed: false,
    });
    expect(seen({ ...ROW, stagedIncarnation: 0, drained: true })).toMatchObject({
      drained: true,
      destinationRenewed: true,
    });
  });
});

it('a destination named like a method of every object has no offset until it is reported', () => {
  const row = assignmentRow('stream:orders/0', ['b1', 'constructor'], {
    inSync: ['b1'],
    move: staged({ to: 'constructor', copied: true }),
  });
  const book = new OffsetBook(1_000);
  const report = { shard: row.shard, generation: row.generation, leaderOffset: 900, followers: {} };
  book.note(report, row, { destination: undefined, nowMs: 2_000, policy: DEFAULT_POLICY });
  expect(book.view([row], new Map(), NOBODY).shards.get(row.shard)?.lagRecords).toBeNull();
});
