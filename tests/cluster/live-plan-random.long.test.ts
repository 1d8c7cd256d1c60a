import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planFile, type ClusterFile, type Plan } from '../../placement/index.ts';
import { parseClusterFile } from '../../src/cluster-file/index.ts';
import { SCALE, scaled } from '../support/scale.ts';
import { dice, randomCluster } from '../placement/support/random-cluster.ts';
import { SEED } from '../placement/support/seed.ts';
import { comparable, improvesOn } from '../support/plans/comparable-plan.ts';
import { LivePlans } from '../support/plans/live-plans.ts';
import type { Moment } from '../support/plans/plan-witness.ts';
import { Stage } from '../support/processes/stage.ts';

const CLUSTERS = scaled(30);
/** About a minute of work, and more on a busy machine. */
const TIMEOUT_MS = 600_000 * Math.max(1, SCALE);

/** One cluster in this many gets a new Raft leader during the test. */
const CLUSTERS_PER_LEADER = 5;

const SHAPE = {
  ...{ brokers: 7, resources: 4, shards: 12, weights: true, zones: true, caps: true, troubles: true },
  ...{ outOfSync: true, fresh: true, ephemeral: true, skewed: true, failed: true },
};

/**
 * An export lacks what only the leader's memory has, so the test keeps that from affecting a plan:
 *
 * - The lag of copies and their progress: brokers report no offsets, and a move ends before it could stall.
 * - Leases: a broker that is down was down in the file.
 * - The settle times: the brokers of a file are older than any value.
 * - Confirmations and drains: plans are compared only when all of them are in the log (`PlanWitness.isSaid`).
 */
const HELD_STILL = {
  ...{ fenceTimeoutMs: 3_600_000, moveTimeoutMs: 3_600_000, moveStallMs: 7_200_000 },
  ...{ settleMs: 0, ephemeralSettleMs: 0, passIntervalMs: 50 },
};
/** Either at once or later than the end of the test, never between a plan and its export. */
const RESTORE_AFTER_MS = [0, 3_600_000];

/**
 * How many comparisons each cluster must allow on average. Where that depends on the machine, a third or less of the
 * usual.
 */
const LEAST: Readonly<Record<string, number>> = {
  compared: 3,
  steps: 0.75,
  moving: 0.5,
  'steps while moving': 0.5,
  waiting: 0.25,
  aimed: 0.5,
  failed: 0.5,
  'moved by hand': 0.25,
  'another leader': 0.01,
};

class Seen {
  readonly counts: Record<string, number> = {};

  add(what: string, is: boolean): void {
    this.counts[what] = (this.counts[what] ?? 0) + (is ? 1 : 0);
  }

  judge(moment: Moment): void {
    const { revision, plan: live, file } = moment;
    // An export has no events, so it cannot show that the leader is answering one, such as a change of `inSync`.
    if (file.layout !== undefined && !isDeepStrictEqual(live.layout, file.layout)) return;
    const planned = planOf(file);
    if (improvesOn(live, planned, file))
      return this.judge({ ...moment, file: { ...file, layout: live.layout! } });
    const [online, offline] = [comparable(live, file), comparable(planned, file, live)];
    // Comparing by text first, because a structural comparison of equal plans is slow.
    if (!isDeepStrictEqual(online, offline)) expect(online, `revision ${revision}`).toEqual(offline);
    const isMoving = file.assignments.some(({ move }) => move !== null);
    this.add('compared', true);
    this.add('steps', live.steps.length > 0);
    this.add('moving', isMoving);
    this.add('steps while moving', isMoving && live.steps.length > 0);
    this.add('waiting', live.waiting.length > 0);
    this.add(
      'aimed',
      file.assignments.some(({ aim }) => aim !== undefined),
    );
    this.add(
      'failed',
      file.assignments.some(({ failedMoves }) => failedMoves > 0),
    );
  }
}

/** Returns the plan that a user gets offline from the output of `export`. */
function planOf(file: ClusterFile): Plan {
  return planFile(parseClusterFile(JSON.stringify(file)));
}

describe('the plan of a running quorum', () => {
  const stage = new Stage();

  it(
    `is the offline plan of its export, step by step (${CLUSTERS} clusters, seed ${SEED})`,
    { timeout: TIMEOUT_MS },
    async () => {
      const live = new LivePlans(stage);
      const seen = new Seen();
      await live.start();
      const property = fc.property(
        randomCluster(SHAPE),
        fc.constantFrom(...RESTORE_AFTER_MS),
        fc.nat(),
        async (file, restoreAfterMs, seed) => {
          try {
            await live.import({ ...file, policy: { ...file.policy, ...HELD_STILL, restoreAfterMs } });
            await live.join(file);
            const changes = seed % CLUSTERS_PER_LEADER === 0;
            if (changes) await live.changeLeader();
            seen.add('another leader', changes);
            const isMoved = await live.moveByHand(await live.copy(), dice(seed));
            if (isMoved) await live.copy();
            seen.add('moved by hand', isMoved);
          } finally {
            // A difference between plans explains more than a cluster that did not come to rest.
            for (const moment of live.take()) seen.judge(moment);
          }
        },
      );
      // A failing cluster is not shrunk, because each try takes long.
      await fc.assert(property, { seed: SEED, numRuns: CLUSTERS, endOnFailure: true });
      live.close();
      for (const [what, least] of Object.entries(LEAST)) {
        expect(seen.counts[what], `${what} of ${JSON.stringify(seen.counts)}`).toBeGreaterThan(
          least * CLUSTERS,
        );
      }
      expect(stage.watcher.faults).toEqual([]);
      await stage.cluster.sameHash();
    },
  );
});
