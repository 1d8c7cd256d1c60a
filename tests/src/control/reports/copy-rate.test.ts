import { beforeEach, describe, expect, it } from 'vitest';
import { DEFAULT_POLICY, type ShardReport } from '../../../../placement/model/index.ts';
import { OffsetBook } from '../../../../src/control/reports/offset-book.ts';
import { Harness } from '../../apply/harness.ts';
import { decided, staged } from '../../../support/rows.ts';

const NOBODY = {
  leasedUntilMs: new Map<string, number>(),
  unheard: new Set<string>(),
  unconfirmed: new Map(),
};

let h: Harness;
let book: OffsetBook;

beforeEach(() => {
  h = new Harness();
  for (const id of ['b1', 'b2']) h.register(id);
  h.create('s');
  h.place({ next: decided(['b1']) });
  h.confirm('b1');
  h.place({
    step: 'stage',
    next: decided(['b1', 'b2'], { inSync: ['b1'], state: 'active', move: staged() }),
  });
  book = new OffsetBook(0);
});

/** Reports offsets at `nowMs`. Returns whether the report may change the plan. */
function reportAt(nowMs: number, leaderOffset: number, offset: number): boolean {
  const row = h.assignment();
  const report = { shard: row.shard, generation: row.generation, leaderOffset, followers: { b2: offset } };
  return book.note(report, row, { destination: h.state.brokers.get('b2'), nowMs, policy: DEFAULT_POLICY });
}

function known(): ShardReport | undefined {
  return book.view([h.assignment()], h.state.brokers, NOBODY).shards.get('stream:s/0');
}

describe('the rate of a copy', () => {
  it('is measured in windows of two seconds', () => {
    reportAt(0, 900, 0);
    reportAt(1_000, 900, 50);
    expect(known()).toMatchObject({ lagRecords: 850, copiedPerSecond: null });
    reportAt(2_000, 900, 100);
    expect(known()).toMatchObject({ lagRecords: 800, copiedPerSecond: 50 });
    reportAt(4_000, 900, 120);
    expect(known()?.copiedPerSecond).toBe(10);
  });

  it('wakes a pass when the copy is near enough for the fence, not earlier', () => {
    expect(reportAt(0, 900, 0)).toBe(false);
    expect(reportAt(2_000, 900, 100)).toBe(false);
    expect(reportAt(12_000, 900, 600)).toBe(false);
    expect(reportAt(13_000, 900, 650)).toBe(true);
  });

  it('starts again when the destination registers again', () => {
    reportAt(0, 900, 0);
    reportAt(2_000, 900, 100);
    h.register('b2', { storeId: 'fresh' });
    reportAt(3_000, 900, 0);
    expect(known()).toMatchObject({ lagRecords: 900, copiedPerSecond: null });
  });
});
