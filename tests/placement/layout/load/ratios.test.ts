import { expect, it } from 'vitest';
import { measureLoadRatios } from '../../../../placement/layout/index.ts';
import type { Broker } from '../../../../placement/index.ts';
import { assignment, broker, brokers, resource, snapshot } from '../../support/rows.ts';

/** One stream, whose shards have these leaders and loads. */
function levels(rows: Broker[], led: [string, number][], loadTolerance: number | null = null) {
  const assignments = led.map(([id, load], i) => ({ ...assignment(`stream:s/${i}`, [id]), load }));
  const resources = [resource('s', led.length)];
  return measureLoadRatios(snapshot({ brokers: rows, resources, assignments, policy: { loadTolerance } }));
}

const TWO = brokers('a', 'b');

it('is null while no shard has a load', () => {
  expect(levels(TWO, [['a', 0]])).toBeNull();
});

it('gives each broker a bound in proportion to its weight', () => {
  const found = levels(
    [broker('a'), broker('b', { weight: 3 })],
    [
      ['a', 20],
      ['b', 10],
      ['b', 10],
    ],
  );
  expect(found?.brokers).toEqual([
    { broker: 'a', load: 20, bound: 10, ratio: 2, fairShare: 10 },
    { broker: 'b', load: 20, bound: 30, ratio: 2 / 3, fairShare: 30 },
  ]);
  expect(found).toMatchObject({ busiest: { broker: 'a' }, tooHot: [] });
});

it('raises the bound to the hottest shard, and names it if it is beyond the tolerance', () => {
  const led: [string, number][] = [
    ['a', 60],
    ['a', 30],
    ['b', 10],
  ];
  expect(levels(TWO, led, 5)).toMatchObject({
    busiest: { broker: 'a', bound: 60, ratio: 1.5 },
    tooHot: [{ shard: 'stream:s/0', load: 60, share: 50 }],
  });
  expect(levels(TWO, led, 20)?.tooHot).toEqual([]);
});

it('counts a shard that is too hot only in the fair share of its leader', () => {
  const found = levels(brokers('a', 'b', 'c', 'd'), [
    ['a', 900],
    ['b', 300],
    ['c', 40],
    ['c', 40],
    ['d', 20],
  ]);
  expect(found?.brokers.map(({ bound }) => bound)).toEqual([900, 900, 900, 900]);
  expect(found?.brokers.map(({ fairShare }) => fairShare)).toEqual([900, 300, 50, 50]);
});

it('shares the load of a draining broker among the others, but not that of a cordoned one', () => {
  const led: [string, number][] = [
    ['a', 10],
    ['b', 10],
    ['c', 10],
  ];
  const bounds = (c: Partial<Broker>) =>
    levels([...TWO, broker('c', c)], led)?.brokers.map(({ bound }) => bound);
  expect(bounds({ lifecycle: 'draining', drain: true })).toEqual([15, 15, null]);
  expect(bounds({ cordon: { sinceMs: 0, untilMs: 9, reason: '' } })).toEqual([10, 10, null]);
});

it('gives brokers that share no resource bounds of their own', () => {
  const zones = ['x', 'y'];
  const found = measureLoadRatios(
    snapshot({
      brokers: zones.map((zone) => broker(zone, { zone })),
      resources: zones.map((zone) => resource(zone, 1, { leaderZones: [zone] })),
      assignments: zones.map((zone, i) => ({
        ...assignment(`stream:${zone}/0`, [zone]),
        load: 0.5 + 100 * i,
      })),
    }),
  );
  expect(found?.brokers.map(({ bound }) => bound)).toEqual([0.5, 100.5]);
});
