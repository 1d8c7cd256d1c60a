import { afterEach, describe, expect, it, vi } from 'vitest';
import type { Broker, PlacementSnapshot } from '../../../placement/index.ts';
import { Network } from '../../../placement/layout/flow/network.ts';
import { layout } from '../../../placement/layout/index.ts';
import { hasBalancedLeaders } from '../../../placement/model/index.ts';
import { fewestMoves } from '../oracle.ts';
import { SCALE, scaled } from '../../support/scale.ts';
import { dice } from '../support/random-cluster.ts';
import { assignment, broker } from '../support/rows.ts';
import { SEED } from '../support/seed.ts';
import { cluster, fewestHandOversTo, place, racks, withRows } from './support.ts';

/** Clusters in which a search tries only some seats of each broker. */

const streams = (count: number, shards: (i: number) => number, factor: number) =>
  Array.from({ length: count }, (_, i) => ({ name: `r${i}`, shards: shards(i), factor }));

function joined(from: PlacementSnapshot, first: Partial<Broker> = {}): PlacementSnapshot {
  const brokers = from.brokers.map((row, i) => (i === 0 ? { ...row, ...first } : row));
  return { ...from, brokers: [...brokers, broker('n', { zone: 'B' })] };
}

afterEach(() => void vi.restoreAllMocks());

describe('a large layout', { timeout: 600_000 * Math.max(1, SCALE) }, () => {
  it('finds the only two seats among thousands that can level the totals', () => {
    const resources = streams(2_000, (i) => (i % 1_000 === 500 ? 1 : 2), 1);
    const rows = resources.flatMap(({ name, shards }) =>
      ['b1', 'b2'].slice(0, shards).map((id, n) => assignment(`stream:${name}/${n}`, [id])),
    );
    const { aims } = layout(withRows(cluster(racks('--'), resources), rows));
    expect(aims).toMatchObject([{ shard: expect.stringMatching(/500\/0$/) as string, leader: 'b2' }]);
  });

  it(`makes the fewest hand-overs that its copies allow, and then wants nothing (${scaled(6)} clusters, seed ${SEED})`, () => {
    for (let seed = SEED; seed < SEED + scaled(6); seed++) {
      const roll = dice(seed);
      const zones = Array.from({ length: 6 + roll(8) }, () => 'ABCD'[roll(4)]).join('');
      const { end } = place(
        cluster(
          racks(zones),
          streams(60, () => 1 + roll(40), 3),
        ),
      );
      const start = joined(end, { weight: 1 + roll(2) });
      const { made, end: reached, later } = place(start);
      const leaders = new Map(end.assignments.map(({ shard, leader }) => [shard, leader]));
      const fewest = fewestMoves(start.brokers, leaders);
      expect(hasBalancedLeaders(made.objective.after), `seed ${seed}`).toBe(true);
      expect(made.leaderMoves, `seed ${seed}`).toBe(fewestHandOversTo(start, reached));
      expect(made.minimumLeaderMoves, `seed ${seed}`).toBe(made.leaderMoves === fewest ? fewest : null);
      if (made.leaderMoves > fewest) expect(made.copies, `seed ${seed}`).toBe(made.copiesLowerBound);
      expect(later).toEqual([]);
    }
  });

  it('spreads the shards that double a zone over the resources, so that a new broker can take from each', () => {
    const { aims } = layout(
      cluster(
        racks(`${'ABC'.repeat(33)}A`),
        streams(Math.max(1_000, scaled(4_000)), () => 12, 3),
      ),
    );
    const doubled = aims.filter(
      ({ replicas }) => new Set(replicas.map((id) => Number(id.slice(1)) % 3)).size < 3,
    );
    const resources = new Set(doubled.map(({ shard }) => shard.split('/')[0]));
    // Chance alone gives 0.89.
    expect(resources.size / doubled.length).toBeGreaterThan(0.85);
  });

  it('of 101 brokers in uneven zones searches few resources after the join, and then wants nothing', () => {
    const count = Math.max(1_000, scaled(8_000));
    const { end } = place(
      cluster(
        racks(`${'ABC'.repeat(33)}A`),
        streams(count, () => 2, 3),
      ),
    );
    const opened = vi.spyOn(Network.prototype, 'open');
    layout(joined(end));
    // Opening the resource that is open costs nothing. Each of the two flows opens every resource once to count it.
    const changes = opened.mock.calls.filter(([r], i, calls) => r !== calls[i - 1]?.[0]);
    expect(changes.length - 2 * count).toBeLessThan(3 * count);
    expect(place(joined(end)).later).toEqual([]);
  });
});
