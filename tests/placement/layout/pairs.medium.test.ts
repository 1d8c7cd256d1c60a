import { expect, it } from 'vitest';
import type { PlacementSnapshot } from '../../../placement/index.ts';
import { measureLevels } from '../../../placement/layout/index.ts';
import { cluster, place, racks } from './support.ts';

/** The fewest brokers that have a copy of a shard that one broker leads. */
function fewestHeirs({ brokers, assignments }: PlacementSnapshot): number {
  const heirsOf = (id: string) =>
    new Set(assignments.flatMap(({ leader, replicas }) => (leader === id ? replicas : [])));
  return Math.min(...brokers.map(({ id }) => heirsOf(id).size - 1));
}

it.each([
  { streams: 1, shards: 1_860, zones: 'ABC', step: 3, most: 0.3, heirs: 8 },
  { streams: 1, shards: 1_860, zones: 'ABC', step: 1, most: 0.3, heirs: 8, policy: { zonePolicy: 'zone' } },
  { streams: 1, shards: 240, zones: 'ABC', step: 3, most: 0.33, heirs: 8 },
  { streams: 300, shards: 4, zones: 'ABC', step: 3, most: 0.3, heirs: 8 },
  { streams: 20, shards: 60, zones: 'ABC', step: 9, most: 0.3, heirs: 8 },
  { streams: 1, shards: 1_200, zones: '---', step: 1, most: 0.24, heirs: 11 },
] as const)(
  'growth from 3 to 12 brokers in steps of $step keeps pairs even, with $streams streams of $shards in zones $zones',
  ({ streams, shards, zones, step, most, heirs, policy }) => {
    const resources = Array.from({ length: streams }, (_, r) => ({ name: `r${r}`, shards, factor: 3 }));
    const { brokers } = cluster(racks(zones.repeat(4)), []);
    let rows = place(cluster(racks(zones), resources, policy)).end;
    for (let count = 3 + step; count <= 12; count += step) {
      const { made, end, later } = place({ ...rows, brokers: brokers.slice(0, count) });
      expect([made.copies, later]).toEqual([made.minimumCopies, []]);
      rows = end;
    }
    // An even spread has 25 % in three zones, and 18 % without zones.
    const { shared, of } = measureLevels(rows).worstPair!;
    expect(shared / of).toBeLessThan(most);
    expect(fewestHeirs(rows)).toBe(heirs);
  },
);

it('the disk stage keeps most of the spread of pairs when brokers join', () => {
  const resources = Array.from({ length: 300 }, (_, r) => ({ name: `r${r}`, shards: 4, factor: 3 }));
  const { brokers } = cluster(racks('ABC'.repeat(4)), []);
  const placed = place(cluster(racks('ABC'), resources)).end;
  const assignments = placed.assignments.map((row, n) => ({ ...row, sizeBytes: 1e9 * (1 + ((n * 7) % 20)) }));
  let rows: PlacementSnapshot = { ...placed, assignments };
  for (const count of [6, 9, 12]) rows = place({ ...rows, brokers: brokers.slice(0, count) }).end;
  const { shared, of } = measureLevels(rows).worstPair!;
  expect(shared / of).toBeLessThan(0.29);
});
