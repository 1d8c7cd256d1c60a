import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ClusterFile } from '../../../placement/index.ts';
import { admit } from '../../../placement/layout/rules/admission.ts';
import { LayoutInput, EMPTY, IDLE } from '../../../placement/layout/input/input.ts';
import { chooseCopies } from '../../../placement/layout/rules/copies.ts';
import { chooseLeaders, NO_PENALTY } from '../../../placement/layout/rules/leaders.ts';
import { outside } from '../../../placement/layout/input/shares.ts';
import { computeTargets, type RoleShares, type Targets } from '../../../placement/layout/rules/targets.ts';
import { isSmall } from '../../../placement/layout/rules/costs.ts';
import { SCALE, scaled } from '../../support/scale.ts';
import { randomCluster } from '../support/random-cluster.ts';
import { snapshot } from '../support/rows.ts';
import { SEED } from '../support/seed.ts';

/** Compares both flows with trying every possibility. Costs are written out here, from the README. */

const SHAPE = {
  brokers: 5,
  resources: 3,
  shards: 3,
  weights: true,
  zones: true,
  troubles: true,
  outOfSync: true,
  skewed: true,
  fresh: true,
};
const CLUSTERS = scaled(200);
const MOST_POSSIBILITIES = 1_500;

/** By counted shard: its seats. */
type Choice = readonly (readonly number[])[];

interface Scene {
  readonly cluster: LayoutInput;
  readonly targets: Targets;
  readonly counted: readonly number[];
}

function sceneOf(file: ClusterFile, scored: boolean): Scene {
  const cluster = admit(new LayoutInput(snapshot(file), undefined, { asLarge: !scored })).admitted;
  expect(isSmall(cluster)).toBe(scored);
  return {
    cluster,
    targets: computeTargets(cluster),
    counted: [...cluster.state.keys()].filter((s) => cluster.state[s] !== IDLE),
  };
}

const sum = <T>(items: readonly T[], of: (item: T, i: number) => number): number =>
  items.reduce((total, item, i) => total + of(item, i), 0);

function subsets(items: readonly number[], size: number): number[][] {
  return size === 0
    ? [[]]
    : items.flatMap((item, i) => subsets(items.slice(i + 1), size - 1).map((rest) => [item, ...rest]));
}

/** @param options By counted shard: all seats that it could have. */
function lowest(options: readonly Choice[], cost: (choice: Choice) => number[]): number[] {
  const possibilities = options.reduce((product, each) => product * each.length, 1);
  fc.pre(possibilities > 1 && possibilities <= MOST_POSSIBILITIES);
  const all = options.reduce<Choice[]>(
    (choices, each) => choices.flatMap((choice) => each.map((set) => [...choice, set])),
    [[]],
  );
  return all
    .map(cost)
    .reduce((a, b) => (a.reduce((order, part, i) => order || part - b[i]!, 0) <= 0 ? a : b));
}

function imbalance(
  { cluster, counted }: Scene,
  { shares, totals }: RoleShares,
  choice: Choice,
  power: number,
): [number, number] {
  const { liveList } = cluster.brokers;
  const count = (b: number, r?: number): number =>
    sum(choice, (set, i) =>
      Number(set.includes(b) && (r === undefined || r === cluster.shards.resourceOf[counted[i]!])),
    );
  return [
    sum(shares, (share, r) => sum(liveList, (b) => outside(share, b, count(b, r)) ** power)),
    sum(liveList, (b) => outside(totals, b, count(b)) ** 2),
  ];
}

function judgeLeaders(scene: Scene): void {
  const { cluster, targets, counted } = scene;
  const isBehind = (s: number, b: number): boolean =>
    cluster.copies.has(s, b) && !cluster.shards.rows[s]!.inSync.includes(cluster.brokers.id(b));
  const stays = (s: number, b: number): boolean =>
    cluster.state[s] === EMPTY || (cluster.successors.get(s) ?? [cluster.leader[s]]).includes(b);
  const cost = (choice: Choice): number[] => [
    sum(counted, (s, i) => Number(isBehind(s, choice[i]![0]!))),
    ...imbalance(scene, targets.leaders, choice, 1),
    sum(counted, (s, i) => Number(!stays(s, choice[i]![0]!))),
  ];
  const best = lowest(
    counted.map((s) =>
      subsets(
        cluster.brokers.liveList.filter((b) => !isBehind(s, b)),
        1,
      ),
    ),
    cost,
  );
  const leader = chooseLeaders(cluster, targets, NO_PENALTY);
  expect(cost(counted.map((s) => [leader[s]!]))).toEqual(best);
}

function judgeCopies(scene: Scene): void {
  const { cluster, targets, counted } = scene;
  const { liveList, zone, zones, groupOf } = cluster.brokers;
  const leader = chooseLeaders(cluster, targets, NO_PENALTY);
  const rule = (s: number) => targets.zones[cluster.shards.resourceOf[s]!]!;
  const span = (set: readonly number[]): number => new Set(set.map((b) => zone[b])).size;
  const cost = (choice: Choice): number[] => {
    const overShards = (of: (s: number, set: readonly number[]) => number): number =>
      sum(counted, (s, i) => Math.max(0, of(s, choice[i]!)));
    const overLimit = overShards((s, set) =>
      sum(zones, (members) =>
        Math.max(0, set.filter((b) => members.includes(b)).length - rule(s).limit[groupOf[members[0]!]!]!),
      ),
    );
    const lost = (s: number, set: readonly number[]): number => {
      const wantsAll = rule(s).tradesZones && (targets.regainsZones || cluster.isNew(s));
      return Math.min(wantsAll ? Infinity : span(cluster.copies.of(s)), zones.length, set.length) - span(set);
    };
    const narrowed = overShards((s, set) => (rule(s).tradesZones ? 0 : lost(s, set)));
    const [resources, totals] = imbalance(scene, targets.copies, choice, 2);
    return [
      overLimit + overShards((s, set) => rule(s).span - span(set)),
      ...(cluster.snapshot.policy.zonePolicy === 'broker' ? [resources, narrowed] : [narrowed, resources]),
      totals,
      overShards((s, set) => (rule(s).tradesZones ? lost(s, set) : 0)),
      overShards((s, set) => set.filter((b) => !cluster.copies.has(s, b)).length),
    ];
  };
  const best = lowest(
    counted.map((s) => subsets(liveList, rule(s).factor).filter((set) => set.includes(leader[s]!))),
    cost,
  );
  const sets = chooseCopies(cluster, targets, { leader });
  expect(cost(counted.map((s) => sets.of(s)))).toEqual(best);
}

describe.each([true, false])(`with scores %s (${CLUSTERS} clusters, seed ${SEED}), brute force`, (scored) => {
  it.each([
    ['leaders', judgeLeaders],
    ['copies', judgeCopies],
  ] as const)(
    'finds no better %s than the flow',
    { timeout: 120_000 * Math.max(1, SCALE) },
    async (_name, judge) => {
      const property = fc.property(randomCluster(SHAPE), (file) => judge(sceneOf(file, scored)));
      await fc.assert(property, { seed: SEED, numRuns: CLUSTERS, unbiased: true, endOnFailure: true });
    },
  );
});
