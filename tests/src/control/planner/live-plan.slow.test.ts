import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planFile } from '../../../../placement/index.ts';
import { parseClusterFile } from '../../../../src/cluster-file/index.ts';
import { SCALE, scaled } from '../../../support/scale.ts';
import { randomCluster } from '../../../placement/support/random-cluster.ts';
import { SEED } from '../../../placement/support/seed.ts';
import { comparable, improvesOn } from '../../../support/plans/comparable-plan.ts';
import { Live } from './live.ts';

const CLUSTERS = scaled(200);
/** Passes for one cluster. Most need fewer to have no steps left. */
const MAX_PASSES = 12;

// A live cluster waits for brokers until it is older than settleMs. The brokers of a file count as older than that.
describe('the plan of a running cluster', () => {
  // It takes about 14 s, and much longer on a busy machine.
  it(
    `equals the offline plan of its export in every pass (${CLUSTERS} clusters, seed ${SEED})`,
    { timeout: 300_000 * Math.max(1, SCALE) },
    async () => {
      const shape = { brokers: 7, resources: 4, shards: 12, weights: true, zones: true, caps: true };
      const troubled = {
        ...shape,
        troubles: true,
        outOfSync: true,
        fresh: true,
        ephemeral: true,
        skewed: true,
      };
      let steps = 0;
      const improved = new Set();
      await fc.assert(
        fc.property(
          randomCluster(troubled),
          fc.integer({ min: 10_000, max: 1_000_000 }),
          async (start, timeMs) => {
            const live = new Live(start, timeMs);
            for (let pass = 0; pass < MAX_PASSES; pass++) {
              const planned = await live.plan();
              let file = parseClusterFile(JSON.stringify(live.export()));
              let offline = planFile(file);
              if (improvesOn(planned, offline, file)) {
                improved.add(start);
                offline = planFile((file = { ...file, layout: live.h.state.layout! }));
              }
              expect(comparable(offline, file, planned)).toEqual(comparable(planned, file));
              steps += planned.steps.length;
              await live.pass();
              live.h.timeMs += 40_000;
              if (planned.steps.length === 0 && planned.nextDeadlineMs === null) break;
            }
          },
        ),
        { seed: SEED, numRuns: CLUSTERS },
      );
      expect(improved.size).toBeLessThanOrEqual(Math.ceil(0.025 * CLUSTERS));
      expect(steps).toBeGreaterThan(5 * CLUSTERS);
    },
  );
});
