import { expect, it } from 'vitest';
import { countDown, dampingOnReturn } from '../../../../placement/model/index.ts';
import { broker } from '../../../support/rows.ts';
import { policy } from '../../support/rows.ts';
import { DOWN } from '../../support/scene.ts';

it('no down is counted while damping is switched off', () => {
  expect(countDown(broker('b1'), 5, policy({ dampForMs: 0 }))).toEqual({});
});

it('a broker is not damped for old downs once damping is switched off', () => {
  const before = broker('b1', { ...DOWN, downSinceMs: 5, downsAtMs: [1, 5] });
  expect(dampingOnReturn(before, 6, policy({ dampForMs: 0 }))).toEqual({});
});

it('by default a broker is damped from its second down', () => {
  const after = (downsAtMs: number[]) =>
    dampingOnReturn(broker('b1', { ...DOWN, downSinceMs: 5, downsAtMs }), 6, policy());
  expect([after([5]), after([1, 5])]).toEqual([{}, { damping: { untilMs: 120_006, reason: '' } }]);
});

it('with dampAfterDowns=0, a broker that was away once is damped only if it returns before its copies are replaced', () => {
  const before = broker('b1', { ...DOWN, downSinceMs: 5, downsAtMs: [5] });
  const rules = policy({ dampAfterDowns: 0, restoreAfterMs: 100, dampForMs: 10 });
  expect([104, 105].map((nowMs) => dampingOnReturn(before, nowMs, rules).damping?.untilMs)).toEqual([
    114,
    undefined,
  ]);
});
