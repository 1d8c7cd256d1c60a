import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Planner, simulate, type ClusterFile, type Phase } from '../../placement/index.ts';
import { failover, LeaderCounts } from '../../placement/walk/index.ts';
import { scaled } from '../support/scale.ts';
import { randomCluster } from './support/random-cluster.ts';
import { assignment, broker, brokers, clusterOf, NO_REPORTS, resource, snapshot } from './support/rows.ts';
import { DOWN, DRAINING } from './support/scene.ts';
import { SEED } from './support/seed.ts';

/** Simulates the passes before `untilPass` with b1 late from `fromPass` on, and then the rest without. */
function withLate(file: ClusterFile, { fromPass = 0, untilPass = Infinity, maxPasses = 60 } = {}): Phase {
  let passes = 0;
  return simulate(file, { events: [], maxPasses }, (rows) => {
    const planner = new Planner(rows);
    return {
      pass: (nowMs, reports) => {
        const isLate = passes >= fromPass && passes < untilPass;
        passes++;
        return planner.pass(nowMs, { ...reports, late: new Set(isLate ? ['b1'] : []) });
      },
    };
  }).phases[0]!;
}

const leaders = ({ cluster }: Phase): number[] =>
  cluster.brokers.map(({ id }) => cluster.assignments.filter(({ leader }) => leader === id).length);
const copiesOnLate = ({ cluster }: Phase): number =>
  cluster.assignments.filter(({ replicas }) => replicas.includes('b1')).length;

/** Three brokers, and a stream of 12 shards that are all on `replicas`, or new. */
function stream(replicationFactor: number, replicas?: string[]): ClusterFile {
  return clusterOf({
    brokers: brokers('b1', 'b2', 'b3'),
    resources: [resource('s', 12, { replicationFactor })],
    assignments: replicas ? Array.from({ length: 12 }, (_, n) => assignment(`stream:s/${n}`, replicas)) : [],
  });
}

describe('a broker that is late to confirm', () => {
  it.each([
    [1, 0],
    [2, 0],
    [3, 12],
  ])('leads no new shard with %i copies, and gets %i copies', (factor, copies) => {
    const phase = withLate(stream(factor));
    expect([leaders(phase), copiesOnLate(phase)]).toEqual([[0, 6, 6], copies]);
  });

  it('gets new shards if it is the only broker', () => {
    expect(leaders(withLate({ ...stream(1), brokers: brokers('b1') }))).toEqual([12]);
  });

  it('leads the new shards for which the others have no room', () => {
    const rows = [broker('b1'), broker('b2', { maxShards: 5 }), broker('b3', { maxShards: 5 })];
    expect(leaders(withLate({ ...stream(1), brokers: rows }))).toEqual([2, 5, 5]);
  });

  it('keeps the leaderships that it has', () => {
    expect(leaders(withLate(stream(3, ['b1', 'b2', 'b3'])))).toEqual([12, 0, 0]);
  });

  it('gets no further leadership from a layout that was made before', () => {
    const [own] = leaders(withLate(stream(3, ['b2', 'b1', 'b3']), { fromPass: 1 }));
    expect(own).toBeLessThanOrEqual(1);
  });

  it('gets its share once it is no longer late', () => {
    expect(leaders(withLate(stream(3), { untilPass: 5 }))).toEqual([4, 4, 4]);
  });

  it('is promoted after a draining broker, with and without a layout', () => {
    const rows = [broker('b1'), broker('b2', DOWN), broker('b3', DRAINING)];
    const file = { ...stream(3, ['b2', 'b1', 'b3']), brokers: rows };
    const without = failover(
      snapshot(file),
      { ...NO_REPORTS, late: new Set(['b1']) },
      new LeaderCounts(),
    ).steps;
    for (const steps of [withLate(file).steps, without])
      expect(steps.filter(({ step }) => step === 'promote').map(({ to }) => to)).toEqual(
        Array(12).fill('b3'),
      );
  });

  it(`costs no shard its place (${scaled(100)} clusters, seed ${SEED})`, async () => {
    const shape = {
      brokers: 6,
      resources: 3,
      shards: 6,
      zones: true,
      caps: true,
      troubles: true,
      fresh: true,
    };
    const property = fc.property(randomCluster(shape), (file) => {
      const placed = (fromPass: number) =>
        withLate(file, { fromPass, maxPasses: 1 }).cluster.assignments.length;
      expect(placed(0)).toBe(placed(Infinity));
    });
    await fc.assert(property, { seed: SEED, numRuns: scaled(100), unbiased: true, endOnFailure: true });
  });
});
