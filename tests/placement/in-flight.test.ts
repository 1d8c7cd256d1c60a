import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import { simulate, type Assignment, type ClusterFile } from '../../placement/index.ts';
import { SCALE, scaled } from '../support/scale.ts';
import { judgeCalm, judgeMinimum } from './support/judge.ts';
import { dice, randomCluster } from './support/random-cluster.ts';
import { SEED } from './support/seed.ts';

const MAX_PASSES = 3_000;
const TIMEOUT_MS = 120_000;

/** Starts random moves of leaderships to other copies, as no planner would. */
function withMoves(file: ClusterFile, seed: number): ClusterFile {
  const roll = dice(seed);
  const assignments = file.assignments.map((row): Assignment => {
    const others = row.replicas.filter((id) => id !== row.leader);
    const to = others[roll(Math.max(1, others.length))];
    if (to === undefined || roll(3) > 0) return row;
    const times = { startedAtMs: 0, progressAtMs: 0 };
    const move = { from: row.leader, to, drops: null, copied: false, ...times };
    return { ...row, move: { role: 'leader', step: 'staged', reason: 'balance', ...move } };
  });
  return { ...file, assignments };
}

describe('moves in flight that the planner would not make', () => {
  const clusters = scaled(200);
  const shape = { brokers: 7, resources: 4, shards: 10, zones: true, skewed: true, fresh: true };

  it(
    `count as finished, and the claimed minimum holds (${clusters} clusters, seed ${SEED})`,
    {
      timeout: TIMEOUT_MS * Math.max(1, SCALE),
    },
    async () => {
      await fc.assert(
        fc.property(randomCluster(shape), fc.nat(), (cluster, seed) => {
          const file = withMoves(cluster, seed);
          const [phase] = simulate(file, { events: [], maxPasses: MAX_PASSES }).phases;
          if (phase === undefined) throw new Error('no phase');
          judgeCalm(file, phase);
          judgeMinimum(phase);
        }),
        { seed: SEED, numRuns: clusters },
      );
    },
  );
});
