import { expect, it } from 'vitest';
import { modeLines } from '../../../src/views/index.ts';
import { broker } from '../../support/rows.ts';

const mode = (reason: string) => ({ untilMs: 30_000, reason });

it('each mode of a broker gets a sentence with its time and reason, and only damping names the downs', () => {
  const row = broker('b1', {
    maintenance: mode('disk'),
    cordon: mode(''),
    damping: mode('x'),
    downsAtMs: [1, 2],
  });
  expect(modeLines(row, 10_000)).toEqual([
    'b1 is in maintenance for 20 s more (disk): it hands its leaderships over and keeps its copies',
    'b1 is cordoned for 20 s more: it gets nothing new',
    'b1 is damped for 20 s more (it went down 2 times): it gets no leaderships back until then',
  ]);
});

it.each([
  [null, [1], 'b1 is damped (it went down once):'],
  [31_000, [], 'b1 is damped for 0 s more (by hand):'],
])('at the cluster time %s, a mode after the downs %j reads "%s"', (nowMs, downsAtMs, text) => {
  expect(modeLines(broker('b1', { damping: mode('by hand'), downsAtMs }), nowMs)[0]).toContain(text);
});
