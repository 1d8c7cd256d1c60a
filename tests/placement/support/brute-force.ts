// Tries every layout of a tiny cluster. It shares the objective with the planner, but none of its search.
import type { PlacementSnapshot } from '../../../placement/index.ts';
import { LayoutInput } from '../../../placement/layout/input/input.ts';
import {
  compareObjectives,
  copiesMade,
  copyParts,
  leaderParts,
  leadersMoved,
  measureObjective,
} from '../../../placement/layout/rules/objective.ts';
import { regaining, computeTargets, type Targets } from '../../../placement/layout/rules/targets.ts';
import { ZONE_POLICIES } from '../../../placement/model/index.ts';
import { dice } from './random-cluster.ts';
import { assignment, broker, resource, snapshot } from './rows.ts';
import { wastesZones } from '../../../placement/layout/rules/regain.ts';

/** Clusters with more ways to choose their copies are drawn again. */
const MOST_CHOICES = 8_000;

function subsets(items: readonly number[], size: number): number[][] {
  if (size === 0) return [[]];
  return items.flatMap((item, i) => subsets(items.slice(i + 1), size - 1).map((rest) => [item, ...rest]));
}

/** Calls `visit` with every way to take one item of each list. */
function combine<T>(lists: readonly (readonly T[])[], visit: (taken: T[]) => void, taken: T[] = []): void {
  const list = lists[taken.length];
  if (list === undefined) return visit(taken);
  for (const item of list) combine(lists, visit, [...taken, item]);
}

/** Three to five brokers and up to eight shards anywhere on them. A broker may drain, be new, or have more weight. */
export function tinyCluster(seed: number): PlacementSnapshot {
  const roll = dice(Math.imul(seed, 0x85ebca6b));
  for (;;) {
    const zones = [0, 0, 2, 3][roll(4)]!;
    const event = ['none', 'join', 'drain'][roll(3)];
    const brokers = Array.from({ length: 3 + roll(3) }, (_, b) =>
      broker(`b${b}`, {
        zone: zones === 0 ? null : `z${b % zones}`,
        weight: roll(8) === 0 ? 2 : 1,
        ...(b === 0 && event === 'drain' && { drain: true, lifecycle: 'draining' }),
      }),
    );
    const holders = brokers.slice(event === 'join' ? 1 : 0).map(({ id }) => id);
    const live = brokers.length - Number(event === 'drain');
    const resources = Array.from({ length: 1 + roll(2) }, (_, r) =>
      resource(`r${r}`, 2 + roll(5), { replicationFactor: 1 + roll(Math.min(3, brokers.length - 1)) }),
    );
    const choices = resources.reduce(
      (all, { shards, replicationFactor }) =>
        all * subsets([...brokers.keys()].slice(0, live), replicationFactor).length ** shards,
      1,
    );
    const assignments = resources.flatMap(({ name, shards, replicationFactor }) =>
      Array.from({ length: shards }, (_, n) => {
        const left = [...holders];
        const replicas = Array.from(
          { length: replicationFactor },
          () => left.splice(roll(left.length), 1)[0]!,
        );
        return assignment(`stream:${name}/${n}`, replicas, { sizeBytes: 1 + roll(10) ** 2 + roll(10) });
      }),
    );
    if (choices > MOST_CHOICES || assignments.length > 8) continue;
    return snapshot({ brokers, resources, assignments, policy: { zonePolicy: ZONE_POLICIES[roll(3)]! } });
  }
}

/** One choice of copies, with the fewest hand-overs that give it level leaders. */
export interface Tried {
  /** By shard, in the order of the rows: the ids of its brokers, sorted. */
  readonly sets: readonly (readonly string[])[];
  readonly handOvers: number;
}

/** Every most level layout that makes the fewest copies. `rank` has its parts of the objective, and then its copies. */
export function bestLayouts(
  rows: PlacementSnapshot,
  { asLarge = false } = {},
): { rank: number[]; layouts: Tried[] } {
  const cluster = new LayoutInput(rows);
  const targets = computeTargets(cluster);
  const best = bestFor(cluster, targets);
  if (!targets.tradesZones) return best;
  // A layout wins zones back if it would waste some, and in a small cluster whenever it copies.
  const copies = cluster.copies.clone();
  best.layouts[0]!.sets.forEach((set, s) =>
    copies.set(
      s,
      set.map((id) => cluster.brokers.indexOf(id)),
    ),
  );
  const regains = (!asLarge && best.rank.at(-1)! > 0) || wastesZones(cluster, targets.zones, copies);
  return regains ? bestFor(cluster, regaining(cluster, targets)) : best;
}

function bestFor(cluster: LayoutInput, targets: Targets): ReturnType<typeof bestLayouts> {
  const { brokers, shards } = cluster;
  const places = { leader: cluster.leader.slice(), copies: cluster.copies.clone() };
  const put = (sets: readonly number[][]): void => sets.forEach((set, s) => places.copies.set(s, set));
  const all: { sets: number[][]; rank: number[] }[] = [];
  const options = shards.rows.map((_, s) => subsets(brokers.liveList, shards.resource(s).replicationFactor));
  combine(options, (sets) => {
    put(sets);
    const parts = copyParts(targets, measureObjective(cluster, targets, places));
    all.push({ sets, rank: [...parts, copiesMade(cluster, targets, places)] });
  });
  all.sort((a, b) => compareObjectives(a.rank, b.rank));
  const best = { rank: [] as number[], layouts: [] as Tried[] };
  for (const { sets, rank } of all) {
    if (best.layouts.length > 0 && compareObjectives(rank, best.rank) > 0) break;
    let handOvers = Infinity;
    put(sets);
    combine(sets, (leaders) => {
      places.leader.set(leaders);
      const moved = leadersMoved(cluster, places);
      if (
        moved < handOvers &&
        leaderParts(measureObjective(cluster, targets, places)).every((part) => part === 0)
      )
        handOvers = moved;
    });
    if (handOvers === Infinity) continue;
    best.rank = rank;
    best.layouts.push({ sets: sets.map((set) => set.map((b) => brokers.id(b))), handOvers });
  }
  return best;
}
