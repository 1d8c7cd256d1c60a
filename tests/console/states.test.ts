import { expect, it } from 'vitest';
import { labelTexts, nounsOf, stateOf } from '../../console/src/brokers/state.ts';
import { shardStateOf } from '../../console/src/shards/state.ts';
import { brokerItem, JOBS_LABEL } from './cluster.ts';

it.each([
  [{}, 'live', 'good'],
  [{ connected: false }, 'not connected', 'warn'],
  [{ lifecycle: 'down', copies: 3 }, 'down', 'warn'],
  [{ lifecycle: 'down', copies: 3, leaders: 1 }, 'down', 'bad'],
  [{ lifecycle: 'left' }, 'left', 'plain'],
  [{ lifecycle: 'draining', copies: 1 }, 'draining', 'plain'],
  [{ lifecycle: 'draining' }, 'drained', 'plain'],
  [{ lifecycle: 'down', drain: true, copies: 3 }, 'down, drain waits', 'warn'],
  [{ disk: 'slow', diskSpace: 'full' }, 'disk full', 'warn'],
  [{ diskSpace: 'low' }, 'disk low', 'warn'],
  [{ disk: 'failed' }, 'disk failed', 'warn'],
] as const)('a broker with %j is "%s", in the tone %s', (fields, text, tone) => {
  expect(stateOf(brokerItem('b1', fields))).toEqual({ text, tone });
});

it('workers are called workers, and their own label is not shown', () => {
  const worker = { labels: { ...JOBS_LABEL, tier: 'gold' } };
  expect([nounsOf([worker]).many, nounsOf([worker, {}]).many]).toEqual(['workers', 'brokers']);
  expect(labelTexts(worker.labels)).toEqual(['tier=gold']);
});

it('nobody misses a worker that has stopped cleanly', () => {
  const crashed = brokerItem('w1', { labels: JOBS_LABEL, lifecycle: 'down', leaders: 4, copies: 4 });
  expect([crashed, { ...crashed, shutdown: 'stopped' } as const].map((row) => stateOf(row).tone)).toEqual([
    'bad',
    'plain',
  ]);
});

it('a shard is worded as the node has found it, unless that answer is out of date', () => {
  const failing = {
    condition: 'unserved',
    cause: 'handler_fails',
    forMs: 3_000,
    error: '`no_room`',
  } as const;
  expect(shardStateOf(failing)).toEqual({
    text: 'not served',
    tone: 'bad',
    why: 'for 3 s: its handler fails: `no_room`',
  });
  expect(
    [{}, { lacksCopy: true }, { isStale: true }].map((how) => shardStateOf(undefined, how).text),
  ).toEqual(['served', 'lacks a copy', 'unknown']);
});
