// The code of docs/guides/stores.md, on a real PostgreSQL.
import { readFileSync } from 'node:fs';
import pg from 'pg';
import { afterAll, expect, it, onTestFinished, type TestContext } from 'vitest';
import { stateByKey, type KeyedState, type Worker } from '../../../src/client/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { until } from '../../support/processes/cluster.ts';
import { lacksProgram } from '../../support/processes/installed.ts';
import { Postgres, postgresPrograms } from '../../support/processes/postgres.ts';

type Document = { data: { count?: number } };

const PAGE = readFileSync(new URL('../../../docs/guides/stores.md', import.meta.url), 'utf8');
const fromGuide = (file: string) => {
  const code = PAGE.split(`<!-- file: ${file} -->\n\n\`\`\`js\n`)[1]!.split('```')[0]!;
  return import(`data:text/javascript;base64,${Buffer.from(code).toString('base64')}`);
};
const { createTable, postgresStore } = await fromGuide('store.mjs');
const { change } = await fromGuide('change.mjs');
const { createTimers, setTimer, runTimers } = await fromGuide('timers.mjs');

const resources = { carts: { shards: 8 } };
const KEYS = Array.from({ length: 40 }, (_, n) => `k${n}`);
const count = (data: Document['data']) => (data.count = (data.count ?? 0) + 1);
let server: Promise<Postgres> | undefined;
afterAll(async () => (await server)?.remove());

async function start(context: TestContext) {
  if (postgresPrograms() === undefined) lacksProgram(context, 'PostgreSQL is not installed');
  const { port } = await (server ??= Postgres.create());
  const pool = new pg.Pool({ host: '127.0.0.1', port, user: 'postgres' });
  onTestFinished(() => pool.end());
  await pool.query('DROP TABLE IF EXISTS documents, timers');
  await Promise.all([createTable(pool), createTimers(pool)]);
  const cluster = await startTestCluster({ leaseMs: 8_000, timeoutMs: 100_000 });
  onTestFinished(() => cluster.close());
  const counts = async () =>
    (await pool.query<Document>('SELECT data FROM documents')).rows.map(({ data }) => data.count);
  return { pool, cluster, counts, store: postgresStore(pool) };
}

it('the store keeps what is saved in unload through a join and two stops', async (context) => {
  const { cluster, store, counts } = await start(context);
  const workers: Worker<'carts', KeyedState<Document>>[] = [];
  for (const id of ['w1', 'w2']) {
    const handlers = stateByKey<Document>({ load: store.load, unload: store.save });
    workers.push(await cluster.join({ id, resources, ...handlers }));
    await cluster.settled();
    for (const key of KEYS) {
      const owner = workers.find((worker) => worker.owns('carts', key))!;
      await owner.run('carts', key, ({ state }) => state.use(key, ({ data }) => count(data)));
    }
  }
  for (const worker of workers) await worker.close();
  expect(await counts()).toEqual(KEYS.map(() => 2));
});

it('the store refuses a late save and a late load, of this owner and of an earlier one', async (context) => {
  const { store, counts } = await start(context);
  const epoch = 2 ** 50;
  const document = await store.load('k', { epoch, sequence: 1 });
  const save = (value: number, call: object) =>
    store.save('k', { ...document, data: { count: value } }, call);
  await save(2, { epoch, sequence: 3 });
  await expect(save(1, { epoch, sequence: 2 })).rejects.toThrow('newer claim');
  await store.load('k', { epoch: epoch + 1, sequence: 1 });
  await expect(save(3, { epoch, sequence: 9 })).rejects.toThrow('newer claim');
  await expect(store.load('k', { epoch, sequence: 10 })).rejects.toThrow('newer claim');
  expect(await counts()).toEqual([2]);
});

it('a change whose write times out and lands later does not undo the next change', async (context) => {
  const { pool, cluster, counts } = await start(context);
  const late: (() => Promise<unknown>)[] = [];
  const store = postgresStore({
    async query(sql: string, values: unknown[]) {
      if (late.length > 0 || !sql.includes('UPDATE documents')) return pool.query(sql, values);
      late.push(() => pool.query(sql, values));
      throw new Error('Query read timeout');
    },
  });
  const worker = await cluster.join({ id: 'w1', resources, ...stateByKey({ load: store.load }) });
  await cluster.settled();
  await expect(change(worker, store, 'k', count)).rejects.toThrow('timeout');
  for (let n = 0; n < 3; n++) await change(worker, store, 'k', count);
  await late[0]!();
  expect(await counts()).toEqual([3]);
});

it('timers fire when they are due, also those of a worker that was killed', async (context) => {
  const { pool, cluster, store, counts } = await start(context);
  const loops: Promise<void>[] = [];
  for (const id of ['w1', 'w2']) {
    const worker = await cluster.join({
      id,
      resources,
      onError: () => {},
      ...stateByKey({ load: store.load }),
    });
    loops.push(runTimers(worker, pool, (key: string) => change(worker, store, key, count)));
  }
  await cluster.settled();
  await setTimer(pool, 'tomorrow', new Date(Date.now() + 86_400_000));
  cluster.kill('w1');
  for (const key of KEYS) await setTimer(pool, key, new Date());
  await until('the timers', async () => (await pool.query('SELECT key FROM timers')).rowCount === 1, 100_000);
  expect(await counts()).toEqual(KEYS.map(() => 1));
  await cluster.close();
  await Promise.all(loops);
});
