import { expect, it } from 'vitest';
import { planFile, simulate } from '../../../../placement/index.ts';
import { parseClusterFile } from '../../../../src/cluster-file/index.ts';

/** Six shards on b1, b2 and b3, of which b3 has been down for a minute. */
function withSpare(spare, more = {}) {
  const assignments = Array.from({ length: 6 }, (_, n) => ({
    shard: `stream:s/${n}`,
    leader: n % 2 === 0 ? 'b1' : 'b2',
    replicas: ['b1', 'b2', 'b3'],
    inSync: ['b1', 'b2'],
  }));
  const brokers = [{ id: 'b1' }, { id: 'b2' }, { id: 'b3', lifecycle: 'down', downSinceMs: 0 }, ...spare];
  const resources = [{ name: 's', shards: 6, replicationFactor: 3, constraints: { notZones: ['far'] } }];
  return parseClusterFile(
    JSON.stringify({ version: 1, timeMs: 60_000, brokers, resources, assignments, ...more }),
  );
}

it.each([
  ['a spare broker', [{ id: 'b4' }], 6, 'new copies replace its 6 copies'],
  ['a spare broker with a cap', [{ id: 'b4', maxShards: 4 }], 4, 'new copies replace 4 of its 6 copies'],
  [
    'a spare broker that the constraints forbid',
    [{ id: 'b4', zone: 'far' }],
    0,
    'no broker can make a new one',
  ],
  ['no spare broker', [], 0, 'no broker can make a new one'],
])('with %s, a plan announces the copies that a simulation makes', (_, spare, copies, text) => {
  const file = withSpare(spare);
  expect(planFile(file).later).toEqual([
    { event: 'restore', name: 'b3', inMs: 240_000, copies, detail: expect.stringContaining(text) },
  ]);
  const [{ steps }] = simulate(file, { events: [], maxPasses: 1_000 }).phases;
  expect(new Set(steps.filter((step) => step.copies).map(({ shard }) => shard)).size).toBe(copies);
});

it('a plan lists the ends of modes and pauses too, the earliest first', () => {
  const file = withSpare([{ id: 'b4', damping: { untilMs: 70_000 }, cordon: { untilMs: 900_000 } }], {
    stops: [{ kind: 'paused', scope: 'resource', name: 'stream:s', untilMs: 80_000 }],
  });
  expect(planFile(file).later.map(({ event, inMs }) => [event, inMs])).toEqual([
    ['damping_ends', 10_000],
    ['pause_ends', 20_000],
    ['restore', 240_000],
    ['cordon_ends', 840_000],
  ]);
});
