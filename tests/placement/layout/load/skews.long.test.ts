import { expect, it } from 'vitest';
import { simulate } from '../../../../placement/index.ts';
import { layout, measureLoadRatios } from '../../../../placement/layout/index.ts';
import { snapshot } from '../../support/rows.ts';
import { levelCluster, skewed, SKEWS } from '../../support/skewed.ts';

it.each(SKEWS)(
  '$brokers brokers with $streams streams of $shards shards and a skew of $skew end at $ratio or below',
  (row) => {
    const file = skewed(levelCluster(row, { loadTolerance: 5 }), 'load', { skew: row.skew, seed: 1 });
    const { cluster, moves, levels } = simulate(file, { events: [], maxPasses: 1_000 }).phases[0]!;
    expect(measureLoadRatios(cluster)?.busiest.ratio).toBeLessThanOrEqual(row.ratio);
    expect(moves.length).toBeLessThanOrEqual(row.handOvers);
    expect(moves.filter(({ reason, copied }) => reason !== 'load' || copied)).toEqual([]);
    expect(levels).toMatchObject({ maxLeaderSpreadPerResource: 0, leaderSpreadTotal: 0 });
    expect(layout(snapshot(cluster)).aims).toEqual([]);
  },
);
