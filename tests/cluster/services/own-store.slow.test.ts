// The store that docs/guides/own-store.md prints for `load` and `save`, on a real PostgreSQL.
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished, type TestContext } from 'vitest';
import { stateByKey, type KeyedState, type Worker } from '../../../src/client/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { usePostgres } from '../../support/worlds/postgres-service.ts';

type Document = { count?: number };

const PAGE = readFileSync(new URL('../../../docs/guides/own-store.md', import.meta.url), 'utf8');
const code = PAGE.split('<!-- file: store.mjs -->\n\n```js\n')[1]!.split('```')[0]!;
const { TABLE, fencedStore } = await import(
  `data:text/javascript;base64,${Buffer.from(code).toString('base64')}`
);

const resources = { carts: { shards: 8 } };
const KEYS = Array.from({ length: 40 }, (_, n) => `k${n}`);
const count = (data: Document) => (data.count = (data.count ?? 0) + 1);
const database = usePostgres();

async function start(context: TestContext) {
  const { pool } = await database(context);
  await pool.query(TABLE);
  const cluster = await startTestCluster({ leaseMs: 8_000, timeoutMs: 100_000 });
  onTestFinished(() => cluster.close());
  const counts = async () =>
    (await pool.query('SELECT data FROM documents')).rows.map(({ data }) => data.count);
  return { pool, cluster, counts, store: fencedStore(pool) };
}

it('the store keeps what is saved through a join and two stops', async (context) => {
  const { cluster, store, counts } = await start(context);
  const workers: Worker<'carts', KeyedState<Document>>[] = [];
  for (const id of ['w1', 'w2']) {
    const handlers = stateByKey<Document>(store);
    workers.push(await cluster.join({ id, resources, ...handlers }));
    await cluster.settled();
    for (const key of KEYS) {
      const owner = workers.find((worker) => worker.owns('carts', key))!;
      await owner.run('carts', key, ({ state }) => state.use(key, count));
    }
  }
  for (const worker of workers) await worker.close();
  expect(await counts()).toEqual(KEYS.map(() => 2));
});

it('the store refuses a late save and a late load, of this owner and of an earlier one', async (context) => {
  const { store, counts } = await start(context);
  const at = (later: number, sequence: number) => ({ resource: 'carts', epoch: 2 ** 50 + later, sequence });
  await store.load('k', at(0, 1));
  await store.save('k', { count: 2 }, at(0, 3));
  await expect(store.save('k', { count: 1 }, at(0, 2))).rejects.toThrow('newer claim');
  await store.load('k', at(1, 1));
  await expect(store.save('k', { count: 3 }, at(0, 9))).rejects.toThrow('newer claim');
  await expect(store.load('k', at(0, 10))).rejects.toThrow('newer claim');
  expect(await counts()).toEqual([2]);
});

it('the store saves a key whose row was deleted, and keeps resources apart', async (context) => {
  const { pool, store } = await start(context);
  const call = { resource: 'carts', epoch: 1, sequence: 1 };
  await store.load('k', call);
  await pool.query('DELETE FROM documents');
  await store.save('k', { count: 1 }, call);
  expect(await store.load('k', { ...call, resource: 'profiles' })).toEqual({});
  expect(await store.load('k', call)).toEqual({ count: 1 });
});
