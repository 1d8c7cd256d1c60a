import { expect, it } from 'vitest';
import {
  admittedFromMs,
  evicted,
  EvictionCost,
  evictionUnderWay,
  type Broker,
} from '../../../../placement/model/index.ts';
import { broker, resource } from '../../../support/rows.ts';
import { brokersOf, DOWN, DRAINING, other, rowOf, type Scene } from '../../support/scene.ts';

it('an evicted broker has left since its first silence, and keeps only the condition that it has stopped', () => {
  const gone = { lifecycle: 'left', evicted: 'operator' } as const;
  const after = (fields: Partial<Broker>) => evicted(broker('b1', fields), 'operator', 90);
  expect(after({ shutdown: 'stopping', disk: 'slow' })).toEqual(broker('b1', { ...gone, downSinceMs: 90 }));
  expect(after({ ...DOWN, shutdown: 'stopped' })).toEqual(
    broker('b1', { ...gone, downSinceMs: 0, shutdown: 'stopped' }),
  );
});

it('an unresponsive broker may register after ten minutes, and one that an operator evicted never', () => {
  const from = (fields: Partial<Broker>) => admittedFromMs(broker('b1', { downSinceMs: 7, ...fields }));
  expect([from({}), from({ evicted: 'unresponsive' }), from({ evicted: 'operator' })]).toEqual([
    0,
    600_007,
    Infinity,
  ]);
});

it("an unresponsive broker holds back further evictions, and an operator's eviction only while it has copies", () => {
  const rows = [
    broker('b3', { evicted: 'unresponsive' }),
    broker('b2', { evicted: 'operator' }),
    broker('b1'),
  ];
  expect(evictionUnderWay(rows, () => true)).toBe('b2 is evicted already');
  expect(evictionUnderWay(rows, () => false)).toBe('b3 is evicted already');
  expect(evictionUnderWay(rows.slice(1), () => false)).toBeNull();
});

it.each<[string, Scene, string | null]>([
  ['another copy is in sync', {}, null],
  ['the other copy is draining', { brokers: { b2: DRAINING } }, null],
  ['the other disk is only slow', { brokers: { b2: { disk: 'slow' } } }, null],
  ['its own copy is out of sync', { row: { inSync: [] } }, null],
  ['the shard is ephemeral', { row: { inSync: ['b1'] }, rules: { durable: false } }, null],
  ['the other copy is out of sync', { row: { inSync: ['b1'] } }, 'last copy'],
  ['the other copy is eligible', { row: { inSync: ['b1'], eligible: ['b2'] } }, null],
  [
    'the eligible copy has failed',
    {
      row: {
        inSync: ['b1'],
        eligible: ['b2'],
        failedCopies: [{ broker: 'b2', atMs: 0, error: '', keepsLog: true }],
      },
    },
    'last copy',
  ],
  ['the other disk has failed', { brokers: { b2: { disk: 'failed' } } }, 'last copy'],
  ['the other broker is down', { brokers: { b2: DOWN } }, 'last copy'],
  ['the other broker stops', { brokers: { b2: { shutdown: 'stopping' } } }, 'last copy'],
  ['fewer than minInSync remain', { rules: { minInSync: 2 } }, 'minInSync'],
  ['exactly minInSync remain', { rules: { minInSync: 2 }, row: { replicas: ['b1', 'b2', 'b3'] } }, null],
])('the cost of evicting a broker if %s', (_, scene, loss) => {
  const cost = new EvictionCost('b1', brokersOf(scene.brokers));
  cost.add(rowOf(scene.row), resource('s', 1, scene.rules));
  expect(cost.refusal).toEqual(loss && expect.stringContaining(loss));
});

it('the cost of an eviction names ten shards in full, each under its worst loss only', () => {
  const cost = new EvictionCost('b1', brokersOf());
  for (let n = 0; n < 10; n++) cost.add(other(n, ['b1']), resource('s', 10, { minInSync: 2 }));
  expect(cost.text).toMatch(/stream:s\/9: no broker serves those records without it$/);
});
