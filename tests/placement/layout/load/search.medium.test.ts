import { describe, expect, it } from 'vitest';
import type { Assignment, ClusterFile } from '../../../../placement/index.ts';
import { layout, measureLoadRatios } from '../../../../placement/layout/index.ts';
import { MIN_GAIN } from '../../../../placement/layout/load/leaderships.ts';
import { compareObjectives } from '../../../../placement/layout/rules/objective.ts';
import { scaled } from '../../../support/scale.ts';
import { dice } from '../../support/random-cluster.ts';
import { assignment, broker, brokers, clusterOf, resource, snapshot } from '../../support/rows.ts';
import { SEED } from '../../support/seed.ts';
import { levelCluster, skewed } from '../../support/skewed.ts';

const ON = { loadTolerance: 5 };
const LIMIT = 1.05 + 1e-9;
/** The search for the optimum stops this near to it, and returns a value that is certainly not above it. */
const PRECISION = 0.005;

const sum = (values: readonly number[]) => values.reduce((all, value) => all + value, 0);
const mean = (values: readonly number[]) => sum(values) / values.length;

/** The loads of the brokers, the highest first. */
function loadsOf(file: ClusterFile, rows = file.assignments): number[] {
  const ledBy = (id: string) => sum(rows.map(({ leader, load = 0 }) => (leader === id ? load : 0)));
  return file.brokers.map(({ id }) => ledBy(id)).sort((a, b) => b - a);
}

/** The cluster at the end of its layout. Planning again must move nothing. */
function levelled(file: ClusterFile) {
  const { aims, conflicts } = layout(snapshot(file));
  const assignments = file.assignments.map((row) => {
    const { leader, replicas } = aims.find(({ shard }) => shard === row.shard) ?? row;
    return { ...row, leader, replicas, inSync: replicas };
  });
  const cluster = { ...file, assignments };
  expect(layout(snapshot(cluster)).aims).toEqual([]);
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

it('restarts save a fifth of the hand-overs where each broker leads one shard of each stream', () => {
  const level = levelCluster({ brokers: 30, streams: 40, shards: 30 }, ON);
  // The first search and the first few restarts need over 300.
  expect(levelled(skewed(level, 'load', { skew: 0.8, seed: 0 })).moves).toBeLessThanOrEqual(250);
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

it(`a tiny cluster mostly ends within the tolerance of the best loads, and always near them (seed ${SEED})`, () => {
  const handOvers = { made: 0, ofBest: 0 };
  let missed = 0;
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

    const { bound, ratio } = measureLoadRatios(cluster)!.busiest;
    const least = best.loads[0]! <= LIMIT * bound ? LIMIT : best.loads[0]! / bound;
    expect(ratio, `seed ${seed}`).toBeLessThanOrEqual(1.15 * least);
    const hottest = Math.max(...file.assignments.map(({ load }) => load));
    // From this broker on, the best loads are level. A hot shard's broker may take up to 5 % of it off the others.
    const rest = best.loads.findIndex((load, b) => load <= LIMIT * mean(best.loads.slice(b)));
    const isWithin = loads.every((load, b) => {
      const allowed =
        b < rest
          ? best.loads[b]!
          : mean(best.loads.slice(rest)) +
            (rest > 0 ? (best.loads[0]! - hottest) * Number(best.loads[0]! <= LIMIT * hottest) : 0);
      return load <= LIMIT * allowed;
    });
    if (!isWithin) missed++;
    handOvers.made += moves;
    handOvers.ofBest += best.moves;
  }
  expect(missed).toBeLessThanOrEqual(Math.ceil(scaled(120) / 12));
  expect(handOvers.made).toBeLessThanOrEqual(handOvers.ofBest);
});

/** The least load that the busiest broker can have, by branch and bound. Each broker leads the same number of each stream. */
function optimumOf(file: ClusterFile, known: number): number {
  const rows = file.assignments.toSorted((a, b) => b.load! - a.load!);
  const ids = file.brokers.map(({ id }) => id);
  const streamOf = rows.map(({ shard }) =>
    file.resources.findIndex(({ name }) => shard.includes(`:${name}/`)),
  );
  const seats = file.resources.map(({ shards }) => ids.map(() => shards / ids.length));
  // The lightest shards of a stream, summed: the least that a broker's open seats can add.
  const lightest = file.resources.map((_, r) => {
    const loads = rows
      .filter((_, s) => streamOf[s] === r)
      .map(({ load }) => load!)
      .reverse();
    return Array.from({ length: loads.length + 1 }, (_, count) => sum(loads.slice(0, count)));
  });
  const loads = ids.map(() => 0);
  const floorOf = (b: number) => seats.reduce((load, open, r) => load + lightest[r]![open[b]!]!, loads[b]!);
  let best = known;
  const choose = (s: number): void => {
    const row = rows[s];
    if (row === undefined) return void (best = Math.max(...loads));
    const open = seats[streamOf[s]!]!;
    for (const b of row.replicas.map((id) => ids.indexOf(id)).sort((a, c) => floorOf(a) - floorOf(c))) {
      if (open[b] === 0) continue;
      open[b]!--;
      loads[b]! += row.load!;
      if (ids.every((_, each) => floorOf(each) < best * (1 - PRECISION))) choose(s + 1);
      open[b]!++;
      loads[b]! -= row.load!;
    }
  };
  choose(0);
  return best * (1 - PRECISION);
}

/** The least load of the busiest broker after one cycle of hand-overs within a stream, each broker giving one and taking one. */
function afterOneCycle(file: ClusterFile): number {
  const streamOf = ({ shard }: Assignment) => shard.split('/')[0];
  let least = loadsOf(file)[0]!;
  const extend = (cycle: readonly Assignment[]): void => {
    const [first, last] = [cycle[0]!, cycle.at(-1)!];
    if (cycle.length > 1 && last.replicas.includes(first.leader)) {
      const next = new Map(cycle.map((row, i) => [row, (cycle[i + 1] ?? first).leader]));
      const rows = file.assignments.map((row) => ({ ...row, leader: next.get(row) ?? row.leader }));
      least = Math.min(least, loadsOf(file, rows)[0]!);
    }
    for (const row of file.assignments) {
      const follows = streamOf(row) === streamOf(first) && last.replicas.includes(row.leader);
      if (follows && row.leader > first.leader && cycle.every(({ leader }) => leader !== row.leader))
        extend([...cycle, row]);
    }
  };
  for (const row of file.assignments) extend([row]);
  return least;
}

it.each([2, 3])(
  `with %i copies, a larger cluster ends within the tolerance of the optimum, or where no cycle of hand-overs helps (seed ${SEED})`,
  (replicationFactor) => {
    const ratios: number[] = [];
    for (let seed = SEED; seed < SEED + scaled(12); seed++) {
      const size = { brokers: 6, streams: 1 + (seed % 3), shards: 24 - 6 * (seed % 3) };
      const file = skewed(levelCluster(size, ON, { replicationFactor }), 'load', { skew: 0.8, seed });
      const { cluster, loads } = levelled(file);
      const ratio = loads[0]! / optimumOf(file, loads[0]!);
      if (ratio > LIMIT)
        expect(afterOneCycle(cluster), `seed ${seed}`).toBeGreaterThan((1 - MIN_GAIN) * loads[0]!);
      ratios.push(ratio);
    }
    expect(mean(ratios)).toBeLessThanOrEqual(LIMIT);
  },
);
