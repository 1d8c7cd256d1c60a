import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { simulate, type ClusterFile, type Phase } from '../../placement/index.ts';
import { plan } from '../../placement/plan/index.ts';
import { fewestMoves } from './oracle.ts';
import { scaled } from '../support/scale.ts';
import {
  changesOfPart2,
  judgeCalm,
  judgeHandOvers,
  judgeMinimum,
  leadersAfterFirstPass,
} from './support/judge.ts';
import { judgeCopies } from './support/least.ts';
import { dice, randomCluster } from './support/random-cluster.ts';
import { randomEvents } from './support/random-events.ts';
import { NO_REPORTS, snapshot } from './support/rows.ts';
import { SEED } from './support/seed.ts';
import {
  copiesOf,
  detoursOf,
  hasCaps,
  hasStaleSurplus,
  isByHand,
  leaderMovesOf,
  MAX_PASSES,
  needsApproval,
  rowsAlone,
  runApproving,
  runToRest,
  sameFromHalfWay,
  trial,
} from './support/trials.ts';

/** The tests are synchronous, so a limit could only fail them on a slow machine. `MAX_PASSES` bounds their work. */
const UNTIMED = { timeout: 0 };

/**
 * Judges every phase of random clusters.
 *
 * @param judge Returns whether the phase reached its last check. At least `share` of the phases must.
 * @param options.approving Whether some clusters wait for approval.
 */
function holds(name: string, { clusters, share, approving = false }, judge): void {
  it(`${name} (${scaled(clusters)} clusters, seed ${SEED})`, UNTIMED, async () => {
    const faults: string[] = [];
    const judged: boolean[] = [];
    for (let seed = SEED; seed < SEED + scaled(clusters) && faults.length < 20; seed++) {
      let number = 0;
      await trial(seed, (start) => {
        const phase = approving && needsApproval(seed) ? runApproving(start) : runToRest(start);
        try {
          judged.push(judge(start, phase, seed));
        } catch (error) {
          faults.push(`seed ${seed}, phase ${number}: ${String(error)}`);
        }
        number++;
        return phase.cluster;
      });
    }
    expect(faults).toEqual([]);
    expect(judged.filter(Boolean).length / judged.length, 'phases judged in full').toBeGreaterThan(share);
  });
}

it(
  `one planner that meets events while others settle or a restore waits ends balanced (${scaled(100)} clusters, seed ${SEED})`,
  UNTIMED,
  async () => {
    const shape = {
      brokers: 10,
      resources: 4,
      shards: 12,
      zones: true,
      weights: true,
      troubles: true,
      skewed: true,
      fresh: true,
    };
    const property = fc.property(randomCluster(shape), fc.nat(), (file, seed) => {
      const roll = dice(seed);
      const events = randomEvents(file, { seed, most: 4, caps: false }).map((event) => ({
        ...event,
        afterMs: [null, 1, 20_000][roll(3)] ?? null,
      }));
      const { settled, phases } = simulate(runToRest(file, 1 + roll(8)).cluster, {
        events,
        maxPasses: MAX_PASSES,
      });
      const last = phases.at(-1)!;
      expect(settled).toBe(true);
      judgeMinimum(last);
      judgeCopies(last);
      expect(runToRest(rowsAlone(last.cluster)).steps).toEqual([]);
    });
    await fc.assert(property, { seed: SEED, numRuns: scaled(100), endOnFailure: true });
  },
);

describe('after any events a random cluster', () => {
  holds(
    'is balanced with the fewest leadership moves that its copies allow, and no copy is made in vain',
    { clusters: 600, share: 0.1, approving: true },
    (start, phase, seed) => {
      judgeCalm(start, phase);
      judgeMinimum(phase);
      for (const { copies, copiesLowerBound } of phase.layouts)
        expect(copiesLowerBound, 'the bound').toBeLessThanOrEqual(copies);
      // A move by hand stands against balance, and a ring of full brokers takes a detour or waits.
      if (isByHand(start)) return false;
      judgeHandOvers(phase);
      const { inVain } = copiesOf(start, phase);
      // Under caps, each new shard that has come to fit asks for another layout.
      if (inVain > 0 && !hasStaleSurplus(start) && !(hasCaps(start) && phase.layouts.length > 1))
        expect(inVain, 'copies in vain').toBeLessThanOrEqual(detoursOf(start, needsApproval(seed)));
      const isStill = start.assignments.every(({ move }) => move === null);
      const isProven = isStill && phase.minimumLeaderMoves !== null && leaderMovesOf(phase) > 0;
      if (isProven)
        expect(Math.max(...changesOfPart2(start, phase)), 'part 2 on the way').toBeLessThanOrEqual(0);
      if (hasCaps(start)) return false;
      expect(runToRest(rowsAlone(phase.cluster)).steps, 'simulated again').toEqual([]);
      judgeCopies(phase);
      const live = start.brokers.filter(({ lifecycle }) => lifecycle === 'live').map(({ id }) => id);
      if (live.length === 0 || !isStill) return false;
      const isSound = start.assignments.every(({ replicas, inSync }) =>
        replicas.every((id) => inSync.includes(id) || !live.includes(id)),
      );
      if (isSound && phase.minimumLeaderMoves === null) {
        const minimums = phase.layouts.map(
          (made) => made.minimumLeaderMoves ?? made.minimumLeaderMovesForCopies,
        );
        expect(minimums, 'the minimum for the copies').toEqual(
          phase.layouts.map(({ leaderMoves }) => leaderMoves),
        );
      }
      if (!isProven) return false;
      expect(phase.minimumLeaderMoves).toBe(fewestMoves(start.brokers, leadersAfterFirstPass(start, phase)));
      return true;
    },
  );

  holds(
    'moves as many leaderships if its layout is made again half-way, and the same if nothing is copied',
    { clusters: 150, share: 0.1 },
    (start, phase) => {
      if (isByHand(start) || leaderMovesOf(phase) < 2) return false;
      const same = sameFromHalfWay(start, phase);
      if (!hasCaps(start)) expect(same.leaderMoves, 'as many').toBe(true);
      if (phase.steps.every(({ copies, drops }) => !copies && drops === null))
        expect(same.leaders).toBe(true);
      return !hasCaps(start);
    },
  );

  holds('ends the same if its layout waits for approval', { clusters: 200, share: 0.1 }, (start, phase) => {
    if (phase.layouts.length !== 1 || hasCaps(start)) return false;
    const approve = { action: { type: 'placement', verb: 'approve' }, afterMs: null, source: null } as const;
    const file = { ...start, policy: { ...start.policy, approval: 'rebalance' as const } };
    const { phases } = simulate(file, { events: [approve], maxPasses: MAX_PASSES });
    const places = ({ cluster }: Phase): unknown =>
      cluster.assignments.map(({ leader, replicas }) => [leader, replicas.toSorted()]);
    expect(places(phases[1]!)).toEqual(places(phase));
    return true;
  });
});

describe('a plan', () => {
  it(
    `is the same whatever the order of its rows (${scaled(100)} clusters, seed ${SEED})`,
    UNTIMED,
    async () => {
      const shape = {
        brokers: 12,
        resources: 5,
        shards: 10,
        weights: true,
        zones: true,
        caps: true,
        skewed: true,
      };
      await fc.assert(
        fc.property(randomCluster({ ...shape, troubles: true, fresh: true }), fc.nat(), (file, seed) => {
          const roll = dice(seed);
          const shuffled = <T>(rows: readonly T[]): T[] =>
            rows
              .map((row) => ({ row, key: roll(1_000_000) }))
              .sort((a, b) => a.key - b.key)
              .map(({ row }) => row);
          const other = {
            ...file,
            brokers: shuffled(file.brokers),
            resources: shuffled(file.resources),
            assignments: shuffled(file.assignments),
          };
          const made = (rows: ClusterFile): string => JSON.stringify(plan(snapshot(rows), NO_REPORTS));
          expect(made(other)).toBe(made(file));
        }),
        { seed: SEED, numRuns: scaled(100) },
      );
    },
  );
});
