import { expect, it } from 'vitest';
import { labelTexts, nounsOf, stateOf } from '../../console/src/brokers/state.ts';
import { isScaledToZero } from '../../console/src/resources/state.ts';
import { shardStateOf } from '../../console/src/shards/state.ts';
import { brokerItem, fileOf, JOBS, JOBS_LABEL } from './cluster.ts';

it.each([
  [{}, 'live', 'good'],
  [{ connected: false }, 'not connected', 'warn'],
  [{ lifecycle: 'down', copies: 3 }, 'down', 'warn'],
  [{ lifecycle: 'down', copies: 3, leaders: 1 }, 'down', 'bad'],
  [{ lifecycle: 'left' }, 'left', 'plain'],
  [{ lifecycle: 'draining', copies: 1 }, 'draining', 'plain'],
  [{ lifecycle: 'draining' }, 'drained', 'plain'],
  [{ disk: 'failed' }, 'disk failed', 'warn'],
] as const)('a broker with %j is "%s", in the tone %s', (fields, text, tone) => {
  expect(stateOf(brokerItem('b1', fields))).toEqual({ text, tone });
});

it('workers are called workers, and their own label is not shown', () => {
  const worker = { labels: { ...JOBS_LABEL, tier: 'gold' } };
  expect([nounsOf([worker]).many, nounsOf([worker, {}]).many]).toEqual(['workers', 'brokers']);
  expect(labelTexts(worker.labels)).toEqual(['tier=gold']);
});

it('a service is scaled to zero if its last worker has stopped cleanly, and not if it has crashed', () => {
  const [jobs] = fileOf({ resources: [JOBS] }).resources;
  const crashed = brokerItem('w1', { labels: JOBS_LABEL, lifecycle: 'down', leaders: 4, copies: 4 });
  const stopped = { ...crashed, shutdown: 'stopped' } as const;
  expect([crashed, stopped].map((row) => [isScaledToZero(jobs!, [row]), stateOf(row).tone])).toEqual([
    [false, 'bad'],
    [true, 'plain'],
  ]);
});

it.each([
  ['handler_failed', false, 'not served'],
  ['leader_gone', true, 'not served'],
  ['too_few_in_sync', true, 'refuses appends'],
  ['too_few_in_sync', false, 'lacks a copy'],
  [undefined, false, 'served'],
] as const)('a shard with the problem %s, below minInSync: %s, is "%s"', (problem, refuses, text) => {
  expect(shardStateOf(problem, refuses).text).toBe(text);
});
