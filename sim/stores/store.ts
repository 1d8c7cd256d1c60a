import type { Clock } from '../../src/platform/clock.ts';
import { Semaphore } from '../../src/platform/semaphore.ts';
import { sleep } from '../../src/platform/waits.ts';
import type { StoreScene } from './scene.ts';

export const REFUSAL = 'the store refuses connections';
const QUERY_MS = { usual: 5, slow: 60 };
const PAUSE_POLL_MS = 100;

/** What the store has of one key. */
interface Row {
  /** The epoch of the last claim. The store refuses the writes of lower epochs. */
  epoch: number;
  readonly changes: Set<number>;
}

/** The connections of one worker to the store. */
export interface Pool {
  /** Claims a key, and returns the ids of its changes. */
  load(key: string, epoch: number, signal?: AbortSignal): Promise<Set<number>>;
  save(key: string, epoch: number, changes: Iterable<number>, signal?: AbortSignal): Promise<void>;
}

/** A fenced store, whose queries fail as a scene says. */
export class Store {
  readonly #scene: StoreScene;
  readonly #rows = new Map<string, Row>();

  constructor(scene: StoreScene) {
    this.#scene = scene;
  }

  has(key: string, change: number): boolean {
    return this.#rows.get(key)?.changes.has(change) === true;
  }

  /**
   * Opens a worker's pool of connections. `isHit` says whether the trouble hits this worker's queries of a
   * key now.
   */
  connect(clock: Clock, isHit: (key: string) => boolean): Pool {
    const connections = new Semaphore(this.#scene.pool);
    const query = async (key: string, epoch: number, signal?: AbortSignal): Promise<Row> => {
      let takeConnection = (): void => {};
      await new Promise<void>((resolve) => connections.enter((takeConnection = resolve)));
      try {
        signal?.throwIfAborted();
        await this.#travel(clock, () => isHit(key), signal);
      } finally {
        connections.leave(takeConnection);
      }
      const row = this.#rows.get(key) ?? { epoch, changes: new Set() };
      if (epoch < row.epoch) throw new Error('the key has a newer owner');
      this.#rows.set(key, Object.assign(row, { epoch }));
      return row;
    };
    return {
      load: async (key, epoch, signal) => new Set((await query(key, epoch, signal)).changes),
      async save(key, epoch, changes, signal) {
        const sent = [...changes];
        const row = await query(key, epoch, signal);
        for (const change of sent) row.changes.add(change);
      },
    };
  }

  /** Resolves when a query has reached the store. A query that waits gives its connection back when its signal aborts. */
  async #travel(clock: Clock, isHit: () => boolean, signal?: AbortSignal): Promise<void> {
    const effect = isHit() ? this.#scene.effect : null;
    await sleep(clock, effect === 'slow' ? QUERY_MS.slow : QUERY_MS.usual);
    if (effect === 'refuses') throw new Error(REFUSAL);
    const waits = (): boolean => effect === 'hangs' || (effect === 'pauses' && isHit());
    while (waits()) {
      signal?.throwIfAborted();
      await sleep(clock, PAUSE_POLL_MS);
    }
  }
}
