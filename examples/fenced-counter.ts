/**
 * Counters in PostgreSQL that never give out one number twice, even if a worker is paused or its write is delayed.
 *
 *     const database = new pg.Pool();
 *     await createTables(database);
 *     const { worker, next } = await startCounters('w1', database);
 *     await next('invoices'); // 1, 2, 3, …
 *
 * One statement claims a key and loads it, and each write depends on that claim. No statement names a shard, so the number
 * of shards can change.
 */
import { joinCluster, stateByKey, type KeyedState, type Worker } from 'evenkeel/client';

/** A `Pool` of the package `pg` fits. */
export interface Database {
  query(sql: string, values?: unknown[]): Promise<{ rows: Record<string, unknown>[] }>;
}

export async function createTables(database: Database): Promise<void> {
  await database.query(
    'CREATE TABLE IF NOT EXISTS counters (key text PRIMARY KEY, epoch bigint, claim bigint, count bigint)',
  );
}

/** Returns no row if a later owner has been here. Each claim gets a number, because a key can be loaded twice at one epoch. */
const CLAIM = `
  INSERT INTO counters VALUES ($1, $2, 1, 0)
  ON CONFLICT (key) DO UPDATE SET epoch = $2, claim = counters.claim + 1 WHERE counters.epoch <= $2
  RETURNING claim, count`;

/** Returns no row if the claim is no longer the newest. */
const WRITE = 'UPDATE counters SET count = greatest(count, $3) WHERE key = $1 AND claim = $2 RETURNING count';

interface Counter {
  readonly claim: unknown;
  count: number;
}

/** @param join a test passes the `join` of its cluster. */
export async function startCounters(
  id: string,
  database: Database,
  join = joinCluster,
): Promise<{ worker: Worker<'numbers', KeyedState<Counter>>; next: (key: string) => Promise<number> }> {
  async function fenced(sql: string, values: unknown[]): Promise<Record<string, unknown>> {
    const [row] = (await database.query(sql, values)).rows;
    if (row === undefined) throw new Error('the key has a new owner');
    return row;
  }

  const worker = await join({
    id,
    resources: { numbers: { shards: 256 } },
    check: () => database.query('SELECT 1'),
    ...stateByKey({
      async load(key, { epoch }): Promise<Counter> {
        const { claim, count } = await fenced(CLAIM, [key, epoch]);
        return { claim, count: Number(count) };
      },
    }),
  });

  const next = (key: string): Promise<number> =>
    worker.run('numbers', key, ({ state, reload }) =>
      state.use(key, async (counter) => {
        const count = ++counter.count;
        try {
          await fenced(WRITE, [key, counter.claim, count]);
          return count;
        } catch (error) {
          // Only the database knows what it has now. The next claim also stops this write, if it is still on its way.
          reload();
          throw error;
        }
      }),
    );

  return { worker, next };
}
