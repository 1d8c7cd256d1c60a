/**
 * Counters in PostgreSQL that never give out one number twice, even if a worker is paused or its write is delayed.
 *
 *     const database = new pg.Pool();
 *     await createTables(database);
 *     const { worker, next } = await startCounters('w1', database);
 *     await next('invoices'); // 1, 2, 3, …
 *
 * The order matters: claim the shard, then load it, and make each write depend on the claim. If a worker loaded first, a
 * write of the old owner could still land between that load and the new owner's first write.
 */
import { joinCluster, type Worker } from 'evenkeel/client';

/** A `Pool` of the package `pg` fits. */
export interface Database {
  query(sql: string, values?: unknown[]): Promise<{ rows: Record<string, unknown>[] }>;
}

export async function createTables(database: Database): Promise<void> {
  await database.query(
    'CREATE TABLE IF NOT EXISTS owners (shard int PRIMARY KEY, epoch bigint, claim bigint)',
  );
  await database.query('CREATE TABLE IF NOT EXISTS counters (key text PRIMARY KEY, shard int, count bigint)');
}

/**
 * Returns no row if a later owner has been here. Each claim gets a number of its own, because a worker that has lost its
 * lease for a moment activates the shard again at the same epoch.
 */
const CLAIM = `
  INSERT INTO owners VALUES ($1, $2, 1)
  ON CONFLICT (shard) DO UPDATE SET epoch = $2, claim = owners.claim + 1 WHERE owners.epoch <= $2
  RETURNING claim`;

/** Returns no row if the claim is no longer the newest. FOR SHARE makes a new claim wait until this write has committed. */
const WRITE = `
  INSERT INTO counters SELECT $1, shard, $2 FROM owners WHERE shard = $3 AND claim = $4 FOR SHARE
  ON CONFLICT (key) DO UPDATE SET count = greatest(counters.count, excluded.count)
  RETURNING key`;

interface Counters {
  readonly claim: unknown;
  readonly counts: Map<unknown, number>;
}

/** @param join a test passes the `join` of its cluster. */
export async function startCounters(
  id: string,
  database: Database,
  join = joinCluster,
): Promise<{ worker: Worker<'numbers', Counters>; next: (key: string) => Promise<number> }> {
  const worker = await join({
    id,
    resources: { numbers: { shards: 4 } },
    async onActivate({ shard, epoch }): Promise<Counters> {
      const [owner] = (await database.query(CLAIM, [shard, epoch])).rows;
      if (owner === undefined) throw new Error(`shard ${shard} has an owner with an epoch above ${epoch}`);
      const { rows } = await database.query('SELECT key, count FROM counters WHERE shard = $1', [shard]);
      return { claim: owner['claim'], counts: new Map(rows.map(({ key, count }) => [key, Number(count)])) };
    },
  });

  const next = (key: string): Promise<number> =>
    worker.run('numbers', key, async ({ shard, state: { claim, counts }, reload }) => {
      const count = (counts.get(key) ?? 0) + 1;
      counts.set(key, count);
      try {
        const { rows } = await database.query(WRITE, [key, count, shard, claim]);
        if (rows.length === 0) throw new Error(`shard ${shard} has a new owner`);
        return count;
      } catch (error) {
        // Only the database knows what it has now. The new claim also stops this write, if it is still on its way.
        reload();
        throw error;
      }
    });

  return { worker, next };
}
