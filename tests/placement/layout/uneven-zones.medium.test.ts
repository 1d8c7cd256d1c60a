import { describe, expect, it } from 'vitest';
import { planFile, type PlacementSnapshot } from '../../../placement/index.ts';
import { layout } from '../../../placement/layout/index.ts';
import { zonesOf } from '../../../placement/model/index.ts';
import { scaled } from '../../support/scale.ts';
import { dice } from '../support/random-cluster.ts';
import { assignment, clusterOf } from '../support/rows.ts';
import { DRAINING } from '../support/scene.ts';
import { SEED } from '../support/seed.ts';
import { CUTS, fewestZonesGivenUp, SEED_RACKS } from '../support/uneven-zones.ts';
import { cluster, copiesById, place, racks, shardsByZones, withRows } from './support.ts';

const streams = (sizes: readonly number[], factor = 3) =>
  sizes.map((shards, i) => ({ name: `s${i}`, shards, factor }));

/** The rows of a cluster that keeps zones apart, as Kafka does. */
function spread(from: PlacementSnapshot): PlacementSnapshot {
  return withRows(from, place({ ...from, policy: { ...from.policy, zonePolicy: 'zone' } }).end.assignments);
}

function scattered(from: PlacementSnapshot, roll: (below: number) => number): PlacementSnapshot {
  const rows = from.resources.flatMap(({ name, shards, replicationFactor }) =>
    Array.from({ length: shards }, (_, n) => {
      const left = from.brokers.map(({ id }) => id);
      const replicas = Array.from({ length: replicationFactor }, () => left.splice(roll(left.length), 1)[0]!);
      return assignment(`stream:${name}/${n}`, replicas);
    }),
  );
  return withRows(from, rows);
}

/** The rows before the last broker joins, in a cluster that grew one broker at a time. */
function grown(from: PlacementSnapshot): PlacementSnapshot {
  let rows = from.assignments;
  for (let count = 3; count < from.brokers.length; count++)
    rows = place({ ...from, brokers: from.brokers.slice(0, count), assignments: rows }).end.assignments;
  return withRows(from, rows);
}

const STARTS = {
  'first placement': (from: PlacementSnapshot) => from,
  growth: grown,
  'an import with zones apart': spread,
  'an import without order': (from: PlacementSnapshot) => scattered(from, dice(SEED)),
};

describe.each(SEED_RACKS)('the policy broker on the racks $letters', ({ letters, each, narrow }) => {
  it.each(Object.entries(STARTS))('balances streams of any size after %s', (_name, start) => {
    for (const sizes of CUTS) {
      const { end, later } = place(start(cluster(racks(letters), streams(sizes))));
      expect(new Set(Object.values(copiesById(end))), String(sizes)).toEqual(new Set([each]));
      expect(shardsByZones(end), String(sizes)).toEqual({ 2: narrow, 3: 120 - narrow });
      expect(later).toEqual([]);
    }
  });

  it.each([1, 2, 3])('copies nothing while streams of %i shards are created one by one', (size) => {
    let end = cluster(racks(letters), []);
    for (let count = 1; count <= 60 / size; count++) {
      const next = place(
        withRows(cluster(racks(letters), streams(Array(count).fill(size))), end.assignments),
      );
      expect(next.made.copies, `stream ${count}`).toBe(0);
      end = next.end;
    }
    expect(shardsByZones(end)[2]).toBe(narrow / 2);
  });
});

describe('the policy broker', () => {
  const small = spread(cluster(racks('ABCAB'), streams(CUTS[0]!)));

  it('makes one copy for each zone that it gives up', () => {
    expect(layout(small)).toMatchObject({ copies: 48, minimumCopies: 48 });
  });

  it('warns of the zones that small streams give up', () => {
    expect(layout(small).conflicts).toMatchObject(['A', 'B'].map((zone) => ({ zone, shardsDoubled: 24 })));
  });

  it('gives up no zone for the totals before every node can, or while balanceTotals is off', () => {
    expect(layout({ ...small, clusterVersion: 5 }).aims).toEqual([]);
    expect(layout({ ...small, policy: { ...small.policy, balanceTotals: false } }).aims).toEqual([]);
    expect(layout({ ...place(small).end, clusterVersion: 5 }).aims).toEqual([]);
  });

  it.each(['zone', 'majority'] as const)('takes no zone from a stream beside it that has %s', (policy) => {
    const resources = streams(CUTS[0]!).map((row, i) => (i < 60 ? { ...row, policy } : row));
    const { end } = place(withRows(cluster(racks('ABCAB'), resources), small.assignments));
    const strict = end.assignments.filter(({ shard }) => Number(/\d+/.exec(shard)![0]) < 60);
    expect(shardsByZones(withRows(end, strict))).toEqual({ 3: 60 });
    expect(shardsByZones(end)).toEqual({ 2: 24, 3: 96 });
  });

  it('takes no zone from five copies beside it that have majority', () => {
    const brokers = racks('ABCDBBBDA').map((row, b) => ({ ...row, weight: Number('121323332'[b]) }));
    const sets = [
      ['320'],
      ['37520'],
      ['423', '130', '726', '570'],
      ['65023', '01627'],
      ['470', '253'],
      ['16720'],
    ];
    const resources = sets.map((own, r) => {
      const factor = own[0]!.length;
      return {
        name: `s${r}`,
        shards: own.length,
        factor,
        policy: factor === 5 ? 'majority' : 'broker',
      } as const;
    });
    const rows = sets.flatMap((own, r) =>
      own.map((digits, n) =>
        assignment(
          `stream:s${r}/${n}`,
          digits.split('').map((b) => `b${b}`),
        ),
      ),
    );
    const { end, later } = place(
      withRows(
        cluster(
          brokers.map((row, b) => ({ ...row, id: `b${b}` })),
          resources,
        ),
        rows,
      ),
    );
    const strict = end.assignments.filter(({ replicas }) => replicas.length === 5);
    expect([shardsByZones(withRows(end, strict)), later]).toEqual([{ 4: 4 }, []]);
  });

  it.each([2, 3])('leaves a broker above its share rather than put all %i copies in one zone', (factor) => {
    const { end } = place(cluster(racks('AAAAAAABC'), streams(CUTS[0]!, factor)));
    expect(shardsByZones(end)).toEqual({ 2: 120 });
  });

  it('balances a large cluster of small streams', () => {
    const from = cluster(racks('AAAAABBBBC'), streams(Array(1_000).fill(2)));
    for (const start of [from, spread(from), scattered(from, dice(SEED))]) {
      const { end, later } = place(start);
      expect(new Set(Object.values(copiesById(end)))).toEqual(new Set([600]));
      expect([shardsByZones(end), later]).toEqual([{ 2: 1_400, 3: 600 }, []]);
    }
  });

  it(`gives up as few zones as brute force (${scaled(60)} clusters, seed ${SEED})`, () => {
    const roll = dice(SEED);
    for (let run = 0; run < scaled(60); run++) {
      const letters = ['ABCA', 'ABCAB', 'ABCDA', 'ABCAA', 'ABCABA', 'AB-AB'][roll(6)]!;
      const factor = 3 + Number(roll(4) === 0);
      const sizes = Array.from({ length: 1 + roll(4) }, () => 1 + roll(3));
      const empty = cluster(racks(letters), streams(sizes, factor));
      const from = [empty, spread(empty), scattered(empty, roll)][roll(3)]!;
      const fewest = fewestZonesGivenUp(letters, sizes, factor);
      const { made, end, later } = place(from);
      const widest = Math.min(factor, new Set(letters).size);
      const givenUp = Object.entries(shardsByZones(end)).reduce(
        (sum, [zones, count]) => sum + (widest - Number(zones)) * count,
        0,
      );
      expect(made.objective.after, `run ${run}`).toMatchObject({ copiesPerResource: 0, copyTotals: 0 });
      // Copies that are balanced as they are stay, even if another rounding of the shares would win a zone.
      if (from === empty || made.copies > 0) expect(givenUp, `run ${run}`).toBe(fewest);
      else expect(givenUp, `run ${run}`).toBeLessThanOrEqual(fewest + 1);
      expect(later, `run ${run}`).toEqual([]);
    }
  });
});

describe('balancing leaders', () => {
  /** The moves of the plan after which a shard spans fewer zones. */
  function narrowing(from: PlacementSnapshot) {
    const brokers = new Map(from.brokers.map((row) => [row.id, row]));
    const sets = new Map(from.assignments.map(({ shard, replicas }) => [shard, replicas]));
    return planFile(clusterOf(from)).moves.filter(({ shard, to, drops }) => {
      const before = sets.get(shard)!;
      sets.set(shard, [...before.filter((id) => id !== drops), to!]);
      return zonesOf(sets.get(shard)!, brokers) < zonesOf(before, brokers);
    });
  }

  it('leaves it to the moves of copies to give up zones when a broker joins', () => {
    const moves = narrowing(grown(cluster(racks('ABCA'), streams([12]))));
    expect(moves.map(({ role, reason }) => `${role} ${reason}`)).toEqual(Array(6).fill('follower level'));
  });

  it(`costs no shard a zone (${scaled(60)} clusters, seed ${SEED})`, () => {
    const roll = dice(SEED);
    for (let run = 0; run < scaled(60); run++) {
      const letters = `ABC${Array.from({ length: 1 + roll(4) }, () => 'AABCD'[roll(5)]).join('')}`;
      const resources = streams(Array.from({ length: 1 + roll(6) }, () => 1 + roll(8)));
      const from = cluster(
        racks(letters),
        resources.map((row) => ({ ...row, factor: [1, 2, 3, 3, 3][roll(5)]! })),
      );
      const shuffled = place(from).end.assignments.map((row) => ({
        ...row,
        leader: row.replicas[roll(row.replicas.length)]!,
      }));
      expect(narrowing(withRows(from, shuffled)), `run ${run}`).toEqual([]);
      const reasons = narrowing(grown(from)).map(({ reason }) => reason);
      expect(reasons, `run ${run}`).not.toContain('balance');
    }
  });
});

it.each(['ABCABCAB', 'ABCABCABCAB'])(
  'a drain on the racks %s makes as few copies if the cluster is large',
  (letters) => {
    const { end } = place(cluster(racks(letters), streams([200, 100, 50, 12, 12, 6, 3])));
    const brokers = end.brokers.map((row, b) => (b === 1 ? { ...row, ...DRAINING } : row));
    const [small, large] = [false, true].map(
      (asLarge) => layout({ ...end, brokers }, undefined, { asLarge }).copies,
    );
    expect(large).toBe(small);
  },
);
