import { expect, it } from 'vitest';
import { CatchUps } from '../../../../src/control/reports/catch-ups.ts';
import { assignmentRow } from '../../../support/rows.ts';

const SHARD = 'stream:s/0';
const ROW = assignmentRow(SHARD, ['b1', 'b2'], { inSync: ['b1'] });
const TIMEOUT_MS = 400_000;

type Offsets = (second: number) => [leader: number, copy: number | null];

/** Reports once a second. */
function after(seconds: number, offsets: Offsets) {
  const all = new CatchUps();
  for (let s = 0; s <= seconds; s++) {
    const [leaderOffset, b2] = offsets(s);
    const report = { shard: SHARD, generation: 1, leaderOffset, followers: b2 === null ? {} : { b2 } };
    all.note(report, ROW, s * 1_000, TIMEOUT_MS);
  }
  return {
    all,
    figures: all.of([SHARD], seconds * 1_000, () => true)[SHARD]?.[0],
    gainedAtMs: all.gainOf(SHARD, 'b2')?.atMs,
  };
}

const steady: Offsets = (s) => [10_000 + 100 * s, 300 * s];

it('the time left follows from both rates', () => {
  expect(after(1, steady).figures).toMatchObject({ recordsLeft: 9_800, copiedPerSecond: null });
  expect(after(20, steady).figures).toEqual({
    broker: 'b2',
    recordsLeft: 6_000,
    copiedPerSecond: 300,
    appendedPerSecond: 100,
    timeLeftMs: 30_000,
  });
  expect(after(20, (s) => [10_000 + 300 * s, 100 * s]).figures?.timeLeftMs).toBeNull();
});

it.each<[string, Offsets]>([
  ['is absent at first', (s) => [1e7, s < 16 ? null : 5e6 + 100 * s]],
  ['jumps to the start of a trimmed log', (s) => [1e7, s < 16 ? 0 : 5e6 + 100 * s]],
  ['jumped a while ago', (s) => [1e7, s < 10 ? 7 : 5e6 + 100 * s]],
  ['falls back', (s) => [1e7, s < 16 ? 5e6 : 100 * s]],
  ['rises in steps', (s) => [1e7, 400 * Math.floor(s / 4)]],
])('a copy gains, at its true rate, if its offset %s', (_, offsets) => {
  expect(after(20, offsets)).toMatchObject({ figures: { copiedPerSecond: 100 }, gainedAtMs: 20_000 });
});

it('a copy gains again within a quarter of the timeout after a burst', () => {
  expect(after(160, (s) => [s < 60 ? 1e5 : 1e6, 1_000 * s]).gainedAtMs).toBeGreaterThan(60_000);
});

it.each<[string, Offsets]>([
  ['keeps its distance', (s) => [1_000 + 100 * s, 100 * s]],
  ['loses ground in waves', (s) => [5_000 + 3_100 * Math.floor(s / 30), 100 * s]],
  ['starts over again and again', (s) => [5_000, 100 * (s % 10)]],
])('a copy does not gain if it %s', (_, offsets) => {
  expect(after(1_000, offsets).gainedAtMs).toBeLessThan(50_000);
});

it('long waves of appends count as gains only while their lows fall', () => {
  const waves =
    (trend: number): Offsets =>
    (s) => [50_000 + (1_000 + trend) * s + 10_000 * Math.sin(s / 40), 1_000 * s];
  expect(after(5_000, waves(1)).gainedAtMs).toBeLessThan(1_500_000);
  expect(after(5_000, waves(-1)).gainedAtMs).toBeGreaterThan(5_000_000 - TIMEOUT_MS);
});

it.each([{ inSync: ['b1', 'b2'] }, { replicas: ['b1'] }, { leader: 'b3' }])(
  'a copy is forgotten once its row has %o',
  (change) => {
    const { all } = after(5, steady);
    all.changed({ ...ROW, generation: 99 });
    expect(all.gainOf(SHARD, 'b2')).toBeDefined();
    all.changed({ ...ROW, ...change });
    expect(all.gainOf(SHARD, 'b2')).toBeUndefined();
  },
);

it('figures follow a rename, and end with the reports', () => {
  const { all, figures } = after(5, steady);
  all.forget(SHARD, 'stream:t/0');
  expect(all.of([SHARD, 'stream:t/0'], 5_000, () => true)).toEqual({ 'stream:t/0': [figures] });
  expect(all.of(['stream:t/0'], 60_000, () => true)).toEqual({});
  expect(
    all.of(['stream:t/0'], 5_000, () => false),
    'a broker that is down',
  ).toEqual({});
});
