// Drains in clusters that are large enough for the quick search, and whose brokers are almost full.
import { expect, it } from 'vitest';
import { simulate } from '../../../placement/what-if/index.ts';
import { parseClusterFile, parseEvents } from '../../../src/cluster-file/index.ts';

interface Shape {
  readonly racks: number[];
  readonly factors: number[];
  /** The caps, as a multiple of a broker's share. */
  readonly room: number;
  readonly leaderZones?: string[];
}

function rowsAfter({ racks, factors, room, leaderZones }: Shape, events: object[]) {
  const resources = Array.from({ length: 18 }, (_, n) => ({
    ...{ name: `t${n}`, shards: 60 },
    replicationFactor: factors[n % factors.length]!,
  }));
  const copies = resources.reduce((sum, row) => sum + row.shards * row.replicationFactor, 0);
  const places = racks.flatMap((size, z) =>
    Array.from({ length: size }, (_, n) => ({ id: `${'abc'[z]}${n}`, zone: `z${z}` })),
  );
  const brokers = places.map((row) => ({ ...row, maxShards: Math.ceil((copies * room) / places.length) }));
  const policy = { maxConcurrentMoves: 50, maxMovesPerBroker: 20, leaderZones };
  const file = parseClusterFile(JSON.stringify({ version: 1, brokers, resources, policy }));
  const { phases } = simulate(file, { events: parseEvents(JSON.stringify(events), 'events.json') });
  return phases.at(-1)!.cluster.assignments;
}

it.each([
  { racks: [2, 1, 1], factors: [3, 2], room: 1.4 },
  { racks: [2, 2], factors: [3, 1], room: 1.5 },
])('a drain that fits ends, though the best leaders do not fit: $racks, $factors', (shape) => {
  const rows = rowsAfter({ ...shape, leaderZones: ['z0'] }, [{ drain: 'a0' }]);
  expect(rows.filter(({ replicas }) => replicas.includes('a0'))).toEqual([]);
});

it('a drain that does not fit moves the shards with one copy first', () => {
  const rows = rowsAfter({ racks: [2, 2], factors: [2, 1], room: 1.1 }, [{ drain: 'a0' }]);
  // The broker has 135 such shards, and the others have room for 123 copies.
  expect(rows.filter(({ leader }) => leader === 'a0')).toHaveLength(135 - 123);
});

it('a second drain in a full cluster plans no move that cannot start', () => {
  const drains = [{ drain: 'a0' }, { drain: 'c0' }];
  const rows = rowsAfter({ racks: [3, 3, 3], factors: [3, 2, 1], room: 1.05 }, drains);
  expect(rows.filter(({ aim }) => aim !== undefined)).toEqual([]);
});
