import { describe, expect, it } from 'vitest';
import { planFile, type ClusterFile, type PlacementSnapshot } from '../../../placement/index.ts';
import { layout } from '../../../placement/layout/index.ts';
import { copyParts } from '../../../placement/layout/rules/objective.ts';
import { LayoutInput } from '../../../placement/layout/input/input.ts';
import { computeTargets } from '../../../placement/layout/rules/targets.ts';
import { hasBalancedLeaders } from '../../../placement/model/index.ts';
import { scaled } from '../../support/scale.ts';
import { bestLayouts, tinyCluster } from '../support/brute-force.ts';
import { dice } from '../support/random-cluster.ts';
import { assignment, broker, brokers, clusterOf, resource, snapshot } from '../support/rows.ts';
import { SEED } from '../support/seed.ts';
import { levelCluster } from '../support/skewed.ts';

/** One stream. A shard is the digits of its brokers, the leader first. */
function stream(ids: string, shards: string): ClusterFile {
  const sets = shards.split(' ').map((set) => set.split(''));
  return clusterOf({
    brokers: brokers(...ids.split('')),
    resources: [resource('s', sets.length, { replicationFactor: sets[0]!.length })],
    assignments: sets.map((set, n) => assignment(`stream:s/${n}`, set)),
  });
}

function shuffled(file: ClusterFile, roll: (below: number) => number): PlacementSnapshot {
  const assignments = file.assignments.map((row) => ({
    ...row,
    leader: row.replicas[roll(row.replicas.length)]!,
  }));
  return snapshot({ brokers: file.brokers, resources: file.resources, assignments });
}

const CHAIN = stream('1234', '43 42 31 21');

describe('a layout', () => {
  it('makes one more hand-over rather than two copies, and claims a minimum only for its copies', () => {
    expect(planFile(CHAIN).layout).toMatchObject({
      copies: 0,
      leaderMoves: 2,
      minimumLeaderMoves: null,
      minimumLeaderMovesForCopies: 2,
    });
  });

  it('passes a leadership round a ring of 150 brokers rather than make a copy', () => {
    const ids = Array.from({ length: 150 }, (_, b) => `b${b}`);
    // b0 leads two shards, and the only way to the idle b149 is through all others.
    const sets = [['b0', 'b1'], ...ids.slice(0, -1).map((id, b) => [id, ids[b + 1]!])];
    const made = layout(
      snapshot({
        brokers: brokers(...ids),
        resources: [resource('s', sets.length, { replicationFactor: 2 })],
        assignments: sets.map((set, n) => assignment(`stream:s/${n}`, set)),
        policy: { copyTolerance: 100 },
      }),
    );
    expect(made).toMatchObject({ copies: 0, leaderMoves: 149 });
  });

  it('makes no copy for leaders while a broker is down and may return', () => {
    const down = broker('5', { lifecycle: 'down', downSinceMs: 0 });
    const away = assignment('stream:t/0', ['5'], { inSync: ['5'] });
    const rows = snapshot({
      brokers: [...CHAIN.brokers, down],
      resources: [...CHAIN.resources, resource('t', 1)],
      assignments: [...CHAIN.assignments, away],
    });
    expect(layout(rows)).toMatchObject({ copies: 0, leaderMoves: 2 });
  });

  it('counts the copies that mend zones in its bound', () => {
    const file = stream('1234', '12 21 34 43');
    const zoned = file.brokers.map((row, b) => ({ ...row, zone: b < 2 ? 'x' : 'y' }));
    const rows = snapshot({ ...file, brokers: zoned, layout: null });
    expect(layout(rows)).toMatchObject({ copies: 4, copiesLowerBound: 4, minimumCopies: 4 });
  });

  it(`copies nothing if only the leaders of a level cluster are shuffled (${scaled(60)} clusters, seed ${SEED})`, () => {
    const roll = dice(SEED);
    for (let run = 0; run < scaled(60); run++) {
      const size = {
        brokers: 4 + roll(12),
        streams: 1 + roll(run % 10 === 0 ? 80 : 8),
        shards: 2 + roll(30),
      };
      const file = levelCluster(size, {}, { replicationFactor: 2 + roll(2) });
      const made = layout(shuffled(file, roll));
      expect([made.copies, hasBalancedLeaders(made.objective.after)], `run ${run}`).toEqual([0, true]);
    }
  });

  it(`is as level as brute force, with as few copies and hand-overs (${scaled(80)} clusters, seed ${SEED})`, () => {
    for (let seed = SEED; seed < SEED + scaled(80); seed++) {
      const sized = tinyCluster(seed);
      const rows = { ...sized, assignments: sized.assignments.map(({ sizeBytes: _size, ...row }) => row) };
      const { rank, layouts } = bestLayouts(rows);
      const made = layout(rows);
      const parts = copyParts(computeTargets(new LayoutInput(rows)), made.objective.after);
      expect([...parts, made.copies], `seed ${seed}`).toEqual(rank);
      expect(made.copiesLowerBound, `seed ${seed}`).toBeLessThanOrEqual(made.copies);
      expect(made.leaderMoves, `seed ${seed}`).toBe(Math.min(...layouts.map(({ handOvers }) => handOvers)));
    }
  });

  it(`of a large cluster is as level as brute force, with as few copies and nearly as few hand-overs (${scaled(80)} clusters, seed ${SEED})`, () => {
    const handOvers = { made: 0, fewest: 0 };
    for (let seed = SEED; seed < SEED + scaled(80); seed++) {
      const sized = tinyCluster(seed);
      const rows = { ...sized, assignments: sized.assignments.map(({ sizeBytes: _size, ...row }) => row) };
      const { rank, layouts } = bestLayouts(rows, { asLarge: true });
      const made = layout(rows, undefined, { asLarge: true });
      const parts = copyParts(computeTargets(new LayoutInput(rows)), made.objective.after);
      const fewest = Math.min(...layouts.map((each) => each.handOvers));
      expect([...parts, made.copies], `seed ${seed}`).toEqual(rank);
      expect(made.copiesLowerBound, `seed ${seed}`).toBeLessThanOrEqual(made.copies);
      if (made.minimumLeaderMoves !== null) expect(made.leaderMoves, `seed ${seed}`).toBe(fewest);
      handOvers.made += made.leaderMoves;
      handOvers.fewest += fewest;
    }
    expect(handOvers.made).toBeLessThanOrEqual(1.02 * handOvers.fewest);
  });
});
