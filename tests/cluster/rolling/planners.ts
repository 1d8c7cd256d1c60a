import { expect, test } from 'vitest';
import * as placement from '../../../placement/index.ts';
import { DEFAULT_POLICY } from '../../../placement/model/index.ts';
import { parseClusterFile, parseEvents } from '../../../src/cluster-file/library.ts';
import { Dice } from '../../support/fuzz/dice.ts';
import { earlier, FLOOR, PREVIOUS } from './upgrade.ts';
import { CUTS, SEED_RACKS } from '../../placement/support/uneven-zones.ts';

const SEEDS = 90;

function randomCluster(dice: Dice): placement.ClusterFile {
  const zones = dice.below(4);
  const brokers = Array.from({ length: 3 + dice.below(6) }, (_, i) => ({
    id: `b${i}`,
    weight: 1 + dice.below(2),
    zone: zones > 1 ? `z${dice.below(zones)}` : null,
    maxShards: dice.below(3) === 0 ? 1 + dice.below(12) : null,
  }));
  const resources = Array.from({ length: 1 + dice.below(4) }, (_, i) => ({
    name: `r${i}`,
    shards: 1 + dice.below(9),
    replicationFactor: 1 + dice.below(3),
  }));
  return parseClusterFile(JSON.stringify({ version: 1, brokers, resources }), 'cluster');
}

/** Gives every shard a size and a load, a few of them far above the others. */
function measured(file: placement.ClusterFile, dice: Dice): placement.ClusterFile {
  const skewed = (): number => Math.round(100_000 / (1 + dice.below(40)));
  return {
    ...file,
    policy: {
      ...file.policy,
      loadTolerance: [null, 5, 20][dice.below(3)]!,
      ...(dice.below(2) === 0 && { sizeTolerance: 10, loadTolerance: null }),
    },
    assignments: file.assignments.map((row) => ({ ...row, sizeBytes: skewed(), load: skewed() })),
  };
}

const REBALANCE = { placement: 'rebalance' };
const CHANGES = [{ down: 'b0' }, { drain: 'b1' }, { join: { id: 'more' } }, { maintenance: 'b2' }];

/** Defines the test that the planners of the previous release and of this one can lead in turn. */
export function testPlannersInTurn(): void {
  const release = earlier(PREVIOUS);

  test.skipIf(release.isMissing)(
    `the planner of ${release.title} and this one come to rest if they lead in turn, with sizes and loads too`,
    async () => {
      const old = await release.import<typeof placement>('placement/index.js');
      const options = (events: object[]) => ({
        events: parseEvents(JSON.stringify(events), 'events'),
        maxPasses: 3_000,
      });
      const theirs = (file: placement.ClusterFile, events: object[]) =>
        old.simulate(file, options(events)).phases;
      const ours = (file: placement.ClusterFile, events: object[]) =>
        placement.simulate(file, options(events), (rows) => {
          rows.facts = { ...rows.facts, clusterVersion: FLOOR };
          return new placement.Planner(rows);
        }).phases;
      const endOf = (phases: readonly placement.Phase[]) => phases.at(-1)!.cluster;
      const movesOf = (phases: readonly placement.Phase[]) => phases.flatMap(({ moves }) => moves);
      for (let seed = 0; seed < SEEDS; seed++) {
        const dice = new Dice(seed);
        const placed = endOf(ours(randomCluster(dice), []));
        const start = seed % 3 > 0 ? measured(placed, dice) : placed;
        const events = [CHANGES[dice.below(CHANGES.length)]!, REBALANCE];
        const [first, second] = seed % 2 === 0 ? [ours, theirs] : [theirs, ours];
        const continued = second(endOf(first(start, events)), [REBALANCE]);
        // The searches for load and bytes are local, so either release may find more. By counts, only the later one can.
        if (second === theirs && (start.policy.sizeTolerance ?? null) === null)
          expect(
            movesOf(continued).filter(({ reason }) => reason !== 'load'),
            `seed ${seed}`,
          ).toEqual([]);
        if (start === placed) expect(movesOf(continued), `seed ${seed}`).toEqual([]);
        expect(movesOf(first(endOf(continued), [REBALANCE])), `seed ${seed}`).toEqual([]);
      }
    },
    600_000,
  );

  test.skipIf(release.isMissing)(
    `the planner of ${release.title} and this one leave each other's uneven zones alone`,
    async () => {
      const old = await release.import<typeof placement>('placement/index.js');
      const options = { events: parseEvents(JSON.stringify([REBALANCE]), 'events'), maxPasses: 3_000 };
      const run = ({ simulate }: typeof placement, file: placement.ClusterFile, policy = {}) => {
        const { phases } = simulate({ ...file, policy: { ...DEFAULT_POLICY, ...policy } }, options);
        return { end: phases.at(-1)!.cluster, moves: phases.flatMap(({ moves }) => moves) };
      };
      for (const { letters } of SEED_RACKS) {
        for (const sizes of CUTS) {
          const brokers = letters.split('').map((zone, i) => ({ id: `b${i}`, zone }));
          const resources = sizes.map((shards, i) => ({ name: `s${i}`, shards, replicationFactor: 3 }));
          const empty = parseClusterFile(JSON.stringify({ version: 1, brokers, resources }), 'cluster');
          const theirs = run(old, run(old, empty, { zonePolicy: 'zone' }).end).end;
          expect(run(placement, theirs, { balanceTotals: false }).moves).toEqual([]);
          expect(run(old, run(placement, theirs).end).moves).toEqual([]);
        }
      }
    },
    600_000,
  );
}
