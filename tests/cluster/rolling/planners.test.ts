import { describe, expect, test } from 'vitest';
import * as placement from '../../../placement/index.ts';
import { parseClusterFile, parseEvents } from '../../../src/cluster-file/library.ts';
import { RELEASES } from '../../support/fixtures.ts';
import { Dice } from '../../support/fuzz/dice.ts';
import { earlier } from './upgrade.ts';

const SEEDS = 30;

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

// Members of two releases may lead in turn, so a change of what is optimal has to wait for the cluster's version.
describe.each(RELEASES.slice(1))('the planner of %s and this one', (name) => {
  const release = earlier(name);
  // Each release gets other clusters.
  const firstSeed = SEEDS * (RELEASES.indexOf(name) - 1);

  test.skipIf(release.isMissing)(
    'leave alone what the other has arranged',
    async () => {
      const old = await release.import<typeof placement>('placement/index.js');
      const after = (planner: typeof placement, file: placement.ClusterFile, events: object[]) =>
        planner.simulate(file, { events: parseEvents(JSON.stringify(events), 'events'), maxPasses: 3_000 })
          .phases;
      const rebalance = { placement: 'rebalance' };
      const changes = [{ down: 'b0' }, { drain: 'b1' }, { join: { id: 'more' } }, { maintenance: 'b2' }];
      for (let seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
        const [first, second] = seed % 2 === 0 ? [placement, old] : [old, placement];
        const dice = new Dice(seed);
        const arranged = after(first, randomCluster(dice), [changes[dice.below(changes.length)]!, rebalance]);
        const moves = after(second, arranged.at(-1)!.cluster, [rebalance]).flatMap((phase) => phase.moves);
        expect(moves, `seed ${seed}`).toEqual([]);
      }
    },
    600_000,
  );
});
