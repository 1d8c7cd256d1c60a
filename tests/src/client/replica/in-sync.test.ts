import { describe, expect, it } from 'vitest';
import {
  afterEvent,
  openInSync,
  REPLICA_LAG_MS,
  requiredCopies,
  setToReport,
  type InSyncEvent,
  type InSyncState,
} from '../../../../src/client/replica/in-sync.ts';

const ROW = { generation: 5, replicas: ['b1', 'b2', 'b3'], inSync: ['b1', 'b2'] };

function after(state: InSyncState, ...events: InSyncEvent[]): InSyncState {
  return events.reduce(afterEvent, state);
}

const open = (end: number): InSyncState => openInSync({ self: 'b1', row: ROW, end, nowMs: 0 });
const attached = (copy: string, end: number, nowMs = 0): InSyncEvent => ({
  type: 'attached',
  copy,
  end,
  nowMs,
});
const acked = (copy: string, end: number, nowMs: number): InSyncEvent => ({
  type: 'acked',
  copy,
  end,
  nowMs,
});
const appended = (end: number, nowMs: number): InSyncEvent => ({ type: 'appended', end, nowMs });
const reported = (...inSync: string[]): InSyncEvent => ({ type: 'reported', inSync });
const answered = (accepted: boolean): InSyncEvent => ({ type: 'answered', generation: 5, accepted });

describe('the copies that a leader waits for', () => {
  it('include those of every report of this generation that may have been applied', () => {
    const lost = after(open(0), reported('b1', 'b2', 'b3'), answered(false));
    expect(requiredCopies(lost)).toEqual(['b1', 'b2', 'b3']);
    // A second report without that copy is refused, but the first may still be on its way.
    expect(requiredCopies(after(lost, reported('b1'), answered(false)))).toEqual(['b1', 'b2', 'b3']);
    expect(requiredCopies(after(lost, reported('b1'), answered(true)))).toEqual(['b1']);
  });

  it('stay the same after a report of the same set, which makes no new generation', () => {
    const lost = after(open(0), reported('b1', 'b2', 'b3'), answered(false));
    const same = after(lost, reported('b2', 'b1'), answered(true));
    expect(same.row.generation).toBe(5);
    expect(requiredCopies(same)).toEqual(['b1', 'b2', 'b3']);
  });

  it('are those of the newest row, even if older rows and results arrive later', () => {
    const row = { ...ROW, generation: 7 };
    const newer = after(open(0), reported('b1', 'b2', 'b3'), { type: 'row', row, nowMs: 0 });
    expect(requiredCopies(newer)).toEqual(['b1', 'b2']);
    const old = { ...ROW, generation: 6, inSync: ['b1'] };
    expect(after(newer, { type: 'row', row: old, nowMs: 0 })).toBe(newer);
    expect(after(newer, reported('b1'), answered(true)).row.generation).toBe(7);
  });
});

describe('the in-sync set that a leader reports', () => {
  it('adds a copy only while it is connected and has every record', () => {
    expect(setToReport(after(open(3), attached('b3', 2)), 0)).toBeNull();
    const whole = after(open(3), attached('b3', 3));
    expect(setToReport(whole, 0)).toEqual(['b1', 'b2', 'b3']);
    expect(setToReport(after(whole, { type: 'detached', copy: 'b3', nowMs: 0 }), 0)).toBeNull();
  });

  it('is not reported again before the last report has a result', () => {
    const waiting = after(open(0), reported('b1', 'b2', 'b3'), attached('b3', 0));
    expect(setToReport(waiting, REPLICA_LAG_MS * 2)).toBeNull();
    expect(setToReport(after(waiting, answered(false)), 0)).toEqual(['b1', 'b2', 'b3']);
  });

  it('names a missing copy again that a lost report may have added, and removes it after that', () => {
    const lost = after(
      open(0),
      attached('b2', 0),
      reported('b1', 'b2', 'b3'),
      answered(false),
      appended(1, 0),
      acked('b2', 1, 0),
    );
    expect(lost.acknowledged).toBe(0);
    expect(setToReport(lost, 0)).toEqual(['b1', 'b2', 'b3']);
    const known = after(lost, reported('b1', 'b2', 'b3'), answered(true));
    expect(setToReport(known, REPLICA_LAG_MS)).toBeNull();
    expect(setToReport(known, REPLICA_LAG_MS + 1)).toEqual(['b1', 'b2']);
  });

  it('drops a copy by how long it has lacked a record, not by its last message', () => {
    const idle = after(open(0), attached('b2', 0));
    const late = after(idle, appended(1, 60_000));
    expect(setToReport(late, 60_000 + REPLICA_LAG_MS)).toBeNull();
    expect(setToReport(late, 60_001 + REPLICA_LAG_MS)).toEqual(['b1']);
    // It caught up in between, so its lag starts again.
    const again = after(late, acked('b2', 1, 65_000), appended(2, 69_000));
    expect(setToReport(again, 69_000 + REPLICA_LAG_MS)).toBeNull();
    expect(setToReport(again, 69_001 + REPLICA_LAG_MS)).toEqual(['b1']);
  });

  it('keeps a copy that fetches steadily but never has every record under load', () => {
    let state = after(open(0), attached('b2', 0));
    for (let second = 0; second < 60; second++) {
      const nowMs = second * 1_000;
      state = after(state, appended(second + 2, nowMs), acked('b2', second + 1, nowMs + 500));
      expect(setToReport(state, nowMs + 500)).toBeNull();
    }
    // A copy that stands still, or fetches more slowly than records arrive, is removed in the end.
    expect(setToReport(after(state, appended(100, 60_000), acked('b2', 62, 69_000)), 80_000)).toEqual(['b1']);
  });

  it('drops a copy that never reached the leader, counted from the start of the epoch or its last registration', () => {
    expect(setToReport(open(1), REPLICA_LAG_MS)).toBeNull();
    expect(setToReport(open(1), REPLICA_LAG_MS + 1)).toEqual(['b1']);
    const back = after(open(1), attached('b2', 1), { type: 'forgotten', copy: 'b2', nowMs: 30_000 });
    expect(setToReport(back, 30_000 + REPLICA_LAG_MS)).toBeNull();
    expect(setToReport(back, 30_001 + REPLICA_LAG_MS)).toEqual(['b1']);
  });

  it('counts a lag on through a fence or a registration', () => {
    const lagging = after(open(1), attached('b2', 1), appended(2, 1_000));
    const fenced = after(lagging, { type: 'forgotten', copy: 'b2', nowMs: 6_000 });
    expect(setToReport(fenced, 1_001 + REPLICA_LAG_MS)).toEqual(['b1']);
  });
});

describe('a copy that its leader keeps waiting', () => {
  /** b2 had lagged for 4 s when its wait began. */
  const waiting = after(open(2), attached('b2', 0), { type: 'waits', copy: 'b2', nowMs: 4_000 });

  it('stays in sync however long that takes', () => {
    expect(setToReport(after(waiting, appended(3, 5_000)), 1e9)).toBeNull();
  });

  it.each(['sent', 'detached', 'forgotten'] as const)('has the rest of its time left after "%s"', (type) => {
    const state = after(waiting, { type, copy: 'b2', nowMs: 60_000 });
    expect([setToReport(state, 66_000), setToReport(state, 66_001)]).toEqual([null, ['b1']]);
  });

  it('has the rest of its time left in the next epoch', () => {
    const state = openInSync({ self: 'b1', row: ROW, end: 2, nowMs: 60_000, before: waiting });
    expect([setToReport(state, 66_000), setToReport(state, 66_001)]).toEqual([null, ['b1']]);
  });

  it('gains nothing from a wait before it lacked a record', () => {
    const early = after(open(0), attached('b2', 0), { type: 'waits', copy: 'b2', nowMs: 0 });
    const state = after(early, appended(1, 50_000), { type: 'sent', copy: 'b2', nowMs: 60_000 });
    expect([setToReport(state, 70_000), setToReport(state, 70_001)]).toEqual([null, ['b1']]);
  });
});

describe('what a leader knows of a copy', () => {
  it('goes back when the copy connects with less, but not by a late acknowledgement', () => {
    const known = after(open(5), attached('b2', 4), acked('b2', 2, 0));
    expect(known.copies.get('b2')?.end).toBe(4);
    const less = after(known, attached('b2', 1));
    expect([less.copies.get('b2')?.end, less.acknowledged]).toEqual([1, 4]);
  });

  it('is kept through a new row, and lost while the copy is not in the row', () => {
    const row = (generation: number, ...replicas: string[]): InSyncEvent => ({
      ...{ type: 'row', nowMs: 0 },
      row: { ...ROW, generation, replicas },
    });
    const kept = after(open(5), attached('b3', 5), row(6, 'b1', 'b2', 'b3'));
    expect(setToReport(kept, 0)).toEqual(['b1', 'b2', 'b3']);
    const gone = after(kept, row(7, 'b1', 'b2'), attached('b3', 5), {
      type: 'detached',
      copy: 'b3',
      nowMs: 0,
    });
    expect(setToReport(after(gone, row(8, 'b1', 'b2', 'b3')), 0)).toBeNull();
  });

  it('counts its lag from the first record that it lacks, whatever is appended or acknowledged below that', () => {
    const state = after(open(5), attached('b2', 1, 3_000), appended(6, 6_000), acked('b2', 4, 9_000));
    expect(setToReport(state, REPLICA_LAG_MS + 1)).toEqual(['b1']);
  });

  it('counts its lag again from the moment it has just what it lacked', () => {
    const state = after(open(1), attached('b2', 0), appended(2, 1_000), acked('b2', 1, 5_000));
    expect(setToReport(state, 5_000 + REPLICA_LAG_MS)).toBeNull();
    expect(setToReport(state, 5_001 + REPLICA_LAG_MS)).toEqual(['b1']);
  });

  it('lets one report replace a lagging copy, which makes a new generation', () => {
    const state = after(open(1), attached('b3', 1));
    expect(setToReport(state, REPLICA_LAG_MS + 1)).toEqual(['b1', 'b3']);
    const replaced = after(state, reported('b1', 'b3'), answered(true));
    expect([replaced.row.generation, replaced.acknowledged]).toEqual([6, 1]);
  });

  it('names it once, however many lost reports may have added it, until a newer generation', () => {
    const lost = [reported('b1', 'b2', 'b3'), answered(false)];
    const state = after(open(0), ...lost, ...lost, { type: 'row', row: ROW, nowMs: 0 });
    expect(requiredCopies(state)).toEqual(['b1', 'b2', 'b3']);
  });
});
