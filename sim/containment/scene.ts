import type { SimRandom } from '../world/random.ts';

/** What a cause does to a handler, and to which: of one shard, one resource, one machine, a new release, or all. */
const CAUSES = [
  { effect: 'crashes', scope: 'shard' },
  { effect: 'throws', scope: 'shard' },
  { effect: 'throws', scope: 'resource' },
  { effect: 'crashes', scope: 'resource' },
  { effect: 'throws', scope: 'machine' },
  { effect: 'crashes', scope: 'machine' },
  { effect: 'throws', scope: 'release' },
  { effect: 'crashes', scope: 'release' },
  { effect: 'throws', scope: 'all' },
] as const;

/** The sets of resources to draw from, as shard counts by name. The troubled resource is always `job`. */
const SERVICES: readonly Record<string, number>[] = [
  { job: 1 },
  { job: 16 },
  { job: 1, carts: 12 },
  { job: 4, carts: 8 },
];

/** One trouble of one service. Times count from its beginning, ms. */
export interface Scene {
  readonly cause: (typeof CAUSES)[number];
  readonly workers: number;
  /** The number of shards, by resource. */
  readonly shards: Readonly<Record<string, number>>;
  readonly activationMs: number;
  readonly lastsMs: number;
  /** Whether the cause ends only when a hotfix has replaced the last worker, and not by itself. */
  readonly needsHotfix: boolean;
  readonly electionAtMs: number | null;
}

export function drawScene(random: SimRandom): Scene {
  const cause = random.pick(CAUSES);
  const lastsMs = random.pick([5_000, 21_000, 60_000, 150_000]);
  return {
    cause,
    lastsMs,
    workers: 1 + random.below(8),
    shards: random.pick(SERVICES),
    activationMs: random.pick([20, 20, 500, 3_000]),
    needsHotfix: cause.scope === 'release' || random.chance(0.3),
    electionAtMs: random.chance(0.4) ? random.below(lastsMs) : null,
  };
}
