import { describe, expect, it } from 'vitest';
import type { Assignment, ClusterFile } from '../../../../placement/index.ts';
import { layout, loadLevels } from '../../../../placement/layout/index.ts';
import { compareObjectives } from '../../../../placement/layout/rules/objective.ts';
import { scaled } from '../../../support/scale.ts';
import { dice } from '../../support/random-cluster.ts';
import { assignment, broker, brokers, clusterOf, resource, snapshot } from '../../support/rows.ts';
import { SEED } from '../../support/seed.ts';
import { levelCluster, skewed } from '../../support/skewed.ts';

const ON = { loadTolerance: 5 };
const LIMIT = 1.05 + 1e-9;

const sum = (values: readonly number[]) => values.reduce((all, value) => all + value, 0);
const mean = (values: readonly number[]) => sum(values) / values.length;

/** The loads of the brokers, the highest first. */
function loadsOf(file: ClusterFile, rows = file.assignments): number[] {
  const ledBy = (id: string) => sum(rows.map(({ leader, load = 0 }) => (leader === id ? load : 0)));
  return file.brokers.map(({ id }) => ledBy(id)).sort((a, b) => b - a);
}

/** The cluster at the end of its layout. Planning again must move nothing. */
function levelled(file: ClusterFile, clusterVersion = 4) {
  const { aims, conflicts } = layout({ ...snapshot(file), clusterVersion });
  const assignments = file.assignments.map((row) => {
    const { leader, replicas } = aims.find(({ shard }) => shard === row.shard) ?? row;
    return { ...row, leader, replicas, inSync: replicas };
  });
  const cluster = { ...file, assignments };
  expect(layout({ ...snapshot(cluster), clusterVersion }).aims).toEqual([]);
  return { cluster, conflicts, loads: loadsOf(cluster), moves: aims.length };
}

/** Each worker leads the shards of one list. */
function workers(...led: number[][]): ClusterFile {
  const assignments = led
    .flatMap((loads, w) => loads.map((load) => ({ id: `w${w}`, load })))
    .map(({ id, load }, n) => assignment(`stream:s/${n}`, [id], { load }));
  return clusterOf({
    brokers: brokers(...led.map((_, w) => `w${w}`)),
    resources: [resource('s', assignments.length, { durable: false })],
    assignments,
    policy: { loadTolerance: 10 },
  });
}

describe('beside what cannot be lowered', () => {
  const quiet = [10, 10, 10, 10];
  const hotShard = workers([5_000, 10, 10, 10], [1_200, 1_200, 1_200, 1_200], quiet, quiet, quiet);

  it('the other brokers are levelled: a shard that is too hot', () => {
    expect(levelled(hotShard)).toMatchObject({ loads: [5_030, 1_230, 1_230, 1_230, 1_230], moves: 6 });
  });

  it('the other brokers are levelled: the example of the stage', () => {
    expect(levelled(workers([900, 10, 10], [100, 100, 10], [10, 10, 10])).loads).toEqual([920, 120, 120]);
  });

  it.each([3, 12])('the other brokers are levelled: a hot zone, with %i shards a broker', (each) => {
    const zones = { e: ['e0', 'e1', 'e2'], u: ['u0', 'u1', 'u2'] };
    const everywhere = [...zones.e, ...zones.u];
    const rows = (name: string, ids: string[], count: number, loadOf: (n: number) => number) =>
      Array.from({ length: count }, (_, n) => {
        const replicas = [0, 1, 2].map((copy) => ids[(n + copy) % ids.length]!);
        return assignment(`stream:${name}/${n}`, replicas, { load: loadOf(n) });
      });
    const file = clusterOf({
      brokers: everywhere.map((id) => broker(id, { zone: id[0]! })),
      resources: [
        ...['e', 'u'].map((zone) =>
          resource(zone, 3 * each, { replicationFactor: 3, constraints: { zones: [zone] } }),
        ),
        resource('both', 6, { replicationFactor: 3 }),
      ],
      assignments: [
        ...rows('e', zones.e, 3 * each, (n) => 1_000 + 20 * (n % 3)),
        ...rows('u', zones.u, 3 * each, (n) => (n % 3 === 0 ? 900 : 10)),
        ...rows('both', everywhere, 6, () => 1),
      ],
      policy: { ...ON, zonePolicy: 'broker' },
    });
    const { cluster, loads } = levelled(file);
    expect(loads[3]).toBeLessThanOrEqual(LIMIT * mean(loads.slice(3)));
    expect(cluster.assignments.slice(0, 3 * each)).toEqual(file.assignments.slice(0, 3 * each));
  });

  it('the other brokers are levelled: shards with one copy, and the layout names their broker', () => {
    const file = workers([1, 1, 1, 1], [300, 300, 300, 300], quiet, quiet, quiet);
    const fixed = file.brokers.flatMap(({ id }, w) =>
      [0, 1].map((n) => assignment(`stream:fixed/${2 * w + n}`, [id], { load: w === 0 ? 2_500 : 0 })),
    );
    const { loads, conflicts } = levelled({
      ...file,
      resources: [...file.resources, resource('fixed', fixed.length)],
      assignments: [...file.assignments, ...fixed],
    });
    expect(loads).toEqual([5_004, 330, 330, 330, 330]);
    expect(conflicts).toContainEqual(expect.objectContaining({ rule: 'load', broker: 'w0' }));
  });

  it('nobody else is levelled while the cluster may have a leader of release 0.2.0', () => {
    expect(levelled(hotShard, 3).moves).toBe(0);
    expect(levelled(workers([900, 10, 10], [100, 100, 10], [10, 10, 10]), 3).moves).toBe(0);
    expect(levelled(workers([50, 30], [20, 0]), 3).loads).toEqual([50, 50]);
  });

  it('nothing moves if all are within the tolerance', () => {
    expect(levelled(workers([5_000, 200, 200], [110, 100, 100], [100, 100, 80])).moves).toBe(0);
  });
});

it('with two copies, leaderships go round a ring of any length', () => {
  const ids = Array.from({ length: 20 }, (_, b) => `b${b}`);
  // b0 leads the hot shard of both streams, and each shard's only other copy is on the next broker.
  const assignments = ['x', 'y'].flatMap((name) =>
    ids.map((id, n) =>
      assignment(`stream:${name}/${n}`, [id, ids[(n + 1) % ids.length]!], { load: n === 0 ? 100 : 1 }),
    ),
  );
  const resources = ['x', 'y'].map((name) => resource(name, ids.length, { replicationFactor: 2 }));
  const { loads, moves } = levelled(
    clusterOf({ brokers: brokers(...ids), resources, assignments, policy: ON }),
  );
  expect([loads[0], moves]).toEqual([101, 20]);
});

/** Every choice of leaders among the copies that is level by count, with its loads and its hand-overs. */
function* choices(
  file: ClusterFile,
  chosen: readonly Assignment[] = [],
): Generator<{ loads: number[]; moves: number }> {
  const row = file.assignments[chosen.length];
  if (row !== undefined) {
    for (const leader of row.replicas) yield* choices(file, [...chosen, { ...row, leader }]);
    return;
  }
  const isLevel = (rows: readonly Assignment[]) => {
    const counts = file.brokers.map(({ id }) => rows.filter(({ leader }) => leader === id).length);
    return Math.max(...counts) - Math.min(...counts) <= 1;
  };
  const streams = file.resources.map(({ name }) => chosen.filter(({ shard }) => shard.includes(`:${name}/`)));
  if (![chosen, ...streams].every(isLevel)) return;
  const moves = chosen.filter(({ leader }, s) => leader !== file.assignments[s]!.leader).length;
  yield { loads: loadsOf(file, chosen), moves };
}

it(`a small cluster ends within the tolerance of the best loads, with the fewest hand-overs (seed ${SEED})`, () => {
  for (let seed = 0; seed < scaled(120); seed++) {
    const size = {
      brokers: 2 + (seed % 3),
      streams: 1 + (seed % 2),
      shards: seed % 2 === 0 ? 7 + (seed % 4) : 4,
    };
    const level = levelCluster(size, ON, { replicationFactor: size.shards === 7 ? 3 : 2 });
    const roll = dice(2 * (SEED + seed));
    const loadOf = (n: number) => (n === 0 && seed % 5 < 2 ? 5_000 : Math.round(1_000 / (2 + roll(41))));
    const file = { ...level, assignments: level.assignments.map((row, n) => ({ ...row, load: loadOf(n) })) };
    const all = [...choices(file)].sort((a, b) => compareObjectives(a.loads, b.loads) || a.moves - b.moves);
    const best = all[0]!;
    const { cluster, loads, moves } = levelled(file);

    const { bound, ratio } = loadLevels(cluster)!.busiest;
    expect(ratio).toBeLessThanOrEqual(
      best.loads[0]! <= LIMIT * bound ? LIMIT : best.loads[0]! / bound + 0.01,
    );
    const hottest = Math.max(...file.assignments.map(({ load }) => load));
    // From this broker on, the best loads are level. A hot shard's broker may take up to 5 % of it off the others.
    const rest = best.loads.findIndex((load, b) => load <= LIMIT * mean(best.loads.slice(b)));
    loads.forEach((load, b) => {
      const allowed =
        b < rest
          ? best.loads[b]!
          : mean(best.loads.slice(rest)) +
            (rest > 0 ? (best.loads[0]! - hottest) * Number(best.loads[0]! <= LIMIT * hottest) : 0);
      expect(load, `seed ${seed}`).toBeLessThanOrEqual(LIMIT * allowed);
    });
    const within = all.filter((each) => each.loads[0]! <= LIMIT * mean(loads));
    if (within.length > 0) expect(moves).toBe(Math.min(...within.map((each) => each.moves)));
    expect(moves).toBeLessThanOrEqual(best.moves);
  }
});

/** Tries random cycles of hand-overs within a stream, and keeps those that lower the loads, the highest first. */
function plainSearch(file: ClusterFile, seed: number): number[] {
  const roll = dice(2 * seed);
  const pick = <T>(list: readonly T[]) => list[roll(list.length)];
  let rows = file.assignments;
  let loads = loadsOf(file);
  for (let tries = 0; tries < 1_000; tries++) {
    const first = pick(rows)!;
    const stream = rows.filter(({ shard }) => shard.split('/')[0] === first.shard.split('/')[0]);
    const cycle = new Map<Assignment, string>();
    let to = '';
    for (let row: Assignment | undefined = first; row !== undefined && to !== first.leader;) {
      const { leader, replicas } = row;
      cycle.set(row, (to = pick(replicas.filter((id) => id !== leader))!));
      row = pick(stream.filter((next) => next.leader === to && !cycle.has(next)));
    }
    if (to !== first.leader) continue;
    const tried = rows.map((row) => (cycle.has(row) ? { ...row, leader: cycle.get(row)! } : row));
    if (compareObjectives(loadsOf(file, tried), loads) < 0) [rows, loads] = [tried, loadsOf(file, tried)];
  }
  return loads;
}

it.each([2, 3])(
  `with %i copies, a larger cluster ends within 6 percent of a plain search, and within the tolerance on average (seed ${SEED})`,
  (replicationFactor) => {
    const ratios: number[] = [];
    for (let seed = SEED; seed < SEED + scaled(12); seed++) {
      const size = { brokers: 6, streams: 1 + (seed % 3), shards: 24 - 6 * (seed % 3) };
      const file = skewed(levelCluster(size, ON, { replicationFactor }), 'load', { skew: 0.8, seed });
      ratios.push(levelled(file).loads[0]! / plainSearch(file, seed)[0]!);
    }
    // Both searches are local, so either can stop above the other.
    expect(Math.max(...ratios)).toBeLessThanOrEqual(1.06);
    expect(mean(ratios)).toBeLessThanOrEqual(LIMIT);
  },
);
