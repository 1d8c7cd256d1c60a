import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { chooseEvenly } from '../../../placement/walk/even-choice.ts';
import { LeaderCounts } from '../../../placement/walk/index.ts';

const IDS = ['b1', 'b2', 'b3', 'b4', 'b5'];
const stream = fc.constantFrom('a', 'a', 'b', 'c');
const clusters = fc.record({
  weights: fc.oneof(
    fc.constant([1, 1, 1, 1, 1]),
    fc.array(fc.constantFrom(1, 2, 3), { minLength: 5, maxLength: 5 }),
  ),
  led: fc.array(fc.tuple(stream, fc.constantFrom(...IDS)), { maxLength: 8 }),
  vacant: fc.array(fc.tuple(stream, fc.shuffledSubarray(IDS, { minLength: 1, maxLength: 3 })), {
    minLength: 4,
    maxLength: 8,
  }),
});

type Led = [stream: string, broker: string];

/** Returns a whole number that is lower for more even streams, and then for more even totals. */
function unevenness(led: Led[], weightOf: (id: string) => number): number {
  const counts = new Map<string, number>();
  const next = (key: string): number => counts.set(key, (counts.get(key) ?? 0) + 1).get(key)!;
  return led.reduce((sum, [name, id]) => sum + (6 / weightOf(id)) * (10_000 * next(name + id) + next(id)), 0);
}

it('the promotions of a small cluster are the best choice among the heirs', async () => {
  const property = fc.property(clusters, ({ weights, led, vacant }) => {
    const weightOf = (id: string): number => weights[IDS.indexOf(id)]!;
    const leaders = new LeaderCounts();
    for (const [name, leader] of led) leaders.add({ shard: `stream:${name}/99`, leader });
    const shards = vacant.map(([name, ids], n) => ({
      shard: `stream:${name}/${n}`,
      heirs: ids.map((id) => ({ id, weight: weightOf(id) })),
    }));
    const chosen = chooseEvenly(shards, leaders).map(({ id }, n): Led => [vacant[n]![0], id]);
    const all = vacant.reduce<Led[][]>(
      (ways, [name, ids]) => ways.flatMap((way) => ids.map((id): Led[] => [...way, [name, id]])),
      [led],
    );
    expect(unevenness([...led, ...chosen], weightOf)).toBe(
      Math.min(...all.map((way) => unevenness(way, weightOf))),
    );
  });
  await fc.assert(property, { numRuns: 1_000 });
});
