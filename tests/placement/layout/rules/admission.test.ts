import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Capacity } from '../../../../placement/layout/rules/admission.ts';
import { plan } from '../../../../placement/plan/index.ts';
import { assignment, broker, NO_REPORTS, resource, snapshot } from '../../support/rows.ts';
import { SEED } from '../../support/seed.ts';

/** Whether all shards fit. Each shard in turn takes the brokers with the most capacity, which is optimal. */
function fit(caps: readonly (number | null)[], shards: readonly number[]): boolean {
  const free = caps.map((cap) => cap ?? Infinity);
  return shards.every((copies) => {
    free.sort((a, b) => b - a);
    if ((free[copies - 1] ?? 0) <= 0) return false;
    for (let i = 0; i < copies; i++) free[i] = (free[i] ?? 0) - 1;
    return true;
  });
}

it('a new shard is admitted exactly if its copies fit on distinct brokers beside all shards admitted before', async () => {
  const capacities = fc.array(fc.option(fc.nat({ max: 6 }), { freq: 8 }), { minLength: 1, maxLength: 5 });
  await fc.assert(
    fc.property(capacities, fc.array(fc.nat({ max: 5 }), { maxLength: 15 }), (caps, wanted) => {
      const admission = new Capacity(caps.map((cap) => cap ?? Infinity));
      const admitted: number[] = [];
      // A shard never wants more copies than there are live brokers.
      for (const copies of wanted.filter((n) => n > 0 && n <= caps.length)) {
        const expected = fit(caps, [...admitted, copies]);
        expect(admission.admit(copies)).toBe(expected);
        if (expected) admitted.push(copies);
      }
    }),
    { seed: SEED },
  );
});

it('a broker above its cap takes no capacity from the others', () => {
  const { steps } = plan(
    snapshot({
      brokers: [broker('b1', { maxShards: 1 }), broker('b2', { maxShards: 1 })],
      resources: [resource('new', 1), resource('old', 3)],
      assignments: [0, 1, 2].map((n) => assignment(`stream:old/${n}`, ['b1'])),
      policy: { paused: true },
    }),
    NO_REPORTS,
  );
  expect(steps).toMatchObject([{ step: 'place', shard: 'stream:new/0', to: 'b2' }]);
});
