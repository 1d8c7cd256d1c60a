import type { SimRandom } from '../world/random.ts';

/** One trouble of the store behind a service that uses `stateByKey`. Times count from the beginning of the trouble, ms. */
export interface StoreScene {
  /**
   * A query that `pauses` goes on when the trouble ends, and one that `hangs` never returns. A `late` one takes up
   * to 30 s. One that `timesOut` throws, and lands up to 30 s later.
   */
  readonly effect: 'refuses' | 'pauses' | 'hangs' | 'slow' | 'late' | 'timesOut';
  /** Whose queries the trouble hits. A `tenant` has a third of the keys. A `newcomer` is a worker that joins when the trouble begins. */
  readonly scope: 'key' | 'tenant' | 'worker' | 'newcomer' | 'release' | 'all';
  readonly lastsMs: number;
  /** A planned move that begins together with the trouble. */
  readonly move: 'none' | 'join' | 'deploy';
  readonly workers: number;
  /** How many connections to the store each worker has. */
  readonly pool: number;
  readonly heedsSignals: boolean;
  /** Whether changes reach the store only in `save`. */
  readonly savesLater: boolean;
  readonly idleMs: number;
  readonly electionAtMs: number | null;
  /** Whether the workers have a `check`, which goes through the same pool. */
  readonly hasCheck: boolean;
}

export function drawStoreScene(random: SimRandom): StoreScene {
  const scope = random.pick(['key', 'tenant', 'worker', 'newcomer', 'release', 'all', 'all'] as const);
  const lastsMs = random.pick([1_000, 3_000, 25_000, 70_000, 70_000]);
  const moves = { newcomer: 'join', release: 'deploy' } as const;
  return {
    effect: random.pick(['refuses', 'refuses', 'pauses', 'hangs', 'slow', 'late', 'timesOut'] as const),
    scope,
    lastsMs,
    move:
      scope === 'newcomer' || scope === 'release'
        ? moves[scope]
        : random.pick(['none', 'none', 'join', 'join', 'deploy'] as const),
    workers: 2 + random.below(3),
    pool: random.pick([2, 10, 1_000]),
    heedsSignals: random.chance(0.3),
    savesLater: random.chance(0.6),
    idleMs: random.pick([4_000, 60_000]),
    electionAtMs: random.chance(0.25) ? random.below(lastsMs) : null,
    hasCheck: random.chance(0.5),
  };
}
