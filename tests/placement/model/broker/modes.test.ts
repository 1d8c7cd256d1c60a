import { expect, it } from 'vitest';
import {
  afterEndedModes,
  modeRefusal,
  modesOf,
  nextModeEndMs,
  withMode,
  type Broker,
} from '../../../../placement/model/index.ts';
import { broker } from '../../../support/rows.ts';
import { DOWN, MODE } from '../../support/scene.ts';

const until = (untilMs: number) => ({ untilMs, reason: '' });
const rows = [
  broker('b3', { cordon: until(10), maintenance: until(30) }),
  broker('b2', { damping: until(20), downsAtMs: [1] }),
  broker('b1', { maintenance: until(21) }),
];

it('modes end one by one at their time, in the order of the brokers, and the downs still count', () => {
  expect(afterEndedModes(rows, 20)).toStrictEqual([
    broker('b2', { downsAtMs: [1] }),
    broker('b3', { maintenance: until(30) }),
  ]);
});

it('the next end of a mode is the earliest on any broker', () => {
  expect([nextModeEndMs(rows), nextModeEndMs(rows, ['maintenance']), nextModeEndMs([])]).toEqual([
    10,
    21,
    Infinity,
  ]);
});

it('ending one mode leaves the others and the downs, and a new reason replaces the old one', () => {
  const row = broker('b1', { cordon: { untilMs: 9, reason: 'old' }, damping: MODE, downsAtMs: [1] });
  const change = { broker: 'b1', mode: 'cordon', reason: 'new' } as const;
  expect(withMode(row, { ...change, forMs: null }, 0)).toStrictEqual(
    broker('b1', { damping: MODE, downsAtMs: [1] }),
  );
  expect(withMode(row, { ...change, forMs: 5 }, 1).cordon).toEqual({ untilMs: 6, reason: 'new' });
});

it('a damped broker counts as one that can still take shards, and one that is down does not', () => {
  const refusal = (fields: Partial<Broker>, forMs: number | null) =>
    modeRefusal(
      new Map([
        ['b1', broker('b1')],
        ['b2', broker('b2', fields)],
      ]),
      { broker: 'b1', mode: 'cordon', forMs, reason: '' },
    );
  expect([refusal({ damping: MODE }, 1), refusal(DOWN, null)]).toEqual([null, null]);
  expect(refusal(DOWN, 1)).toContain('no broker could take a shard');
});

it('the times of modes and downs are converted together', () => {
  expect(modesOf(rows[1]!, (ms) => ms + 5)).toEqual({ damping: until(25), downsAtMs: [6] });
});
