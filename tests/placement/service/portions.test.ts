import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { dividePortions, type Taker } from '../../../placement/service/portions.ts';

const takers = fc
  .array(
    fc.record({
      weight: fc.constantFrom(1, 1, 2, 3, 7),
      has: fc.nat(20),
      total: fc.nat(50),
      free: fc.constantFrom(Infinity, Infinity, 1, 5),
    }),
    { maxLength: 8 },
  )
  .map((all) => all.map((taker, n): Taker => ({ ...taker, id: `w${n}` })));

/** The shards for its weight that each worker had when it got another one, if each goes to the emptiest. */
function oneByOne(all: readonly Taker[], shards: number): number[] {
  const offers = all.flatMap(({ has, weight, free }) =>
    Array.from({ length: Math.min(free, shards) }, (_, n) => (has + n) / weight),
  );
  return offers.sort((a, b) => a - b).slice(0, shards);
}

it('divides shards as if each in turn went to the emptiest worker that has capacity', async () => {
  await fc.assert(
    fc.property(takers, fc.nat(60), (all, shards) => {
      const taken = dividePortions(all, shards).flatMap(({ id, left }) => {
        const { has, weight } = all.find((taker) => taker.id === id)!;
        return Array.from({ length: left }, (_, n) => (has + n) / weight);
      });
      expect(taken.sort((a, b) => a - b)).toEqual(oneByOne(all, shards));
    }),
  );
});

it('gives a last shard to the worker with the fewest of all resources', () => {
  const taker = (id: string, total: number): Taker => ({ id, total, weight: 1, has: 0, free: Infinity });
  expect(dividePortions([taker('a', 5), taker('b', 4)], 3)).toEqual([
    { id: 'b', left: 2 },
    { id: 'a', left: 1 },
  ]);
});
