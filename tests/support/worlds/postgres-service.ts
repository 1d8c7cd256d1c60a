import pg from 'pg';
import { afterAll, onTestFinished, type TestContext } from 'vitest';
import type { EvenkeelError, Worker } from '../../../src/client/index.ts';
import {
  createTables,
  postgresStore,
  type Documents,
  type Edit,
  type Pool,
  type PostgresStoreOptions,
} from '../../../src/client/postgres/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { lacksProgram } from '../processes/installed.ts';
import { Postgres, postgresPrograms } from '../processes/postgres.ts';

export type Cart = { items: unknown[] };
export type Send = () => ReturnType<Pool['query']>;

/** Returns a function that gives each test of a file an empty database on the same server. */
export function usePostgres(settings: readonly string[] = []) {
  let server: Promise<Postgres> | undefined;
  let databases = 0;
  afterAll(async () => (await server)?.remove());
  return async (context: TestContext) => {
    if (postgresPrograms() === undefined) lacksProgram(context, 'PostgreSQL is not installed');
    const postgres = await (server ??= Postgres.create(settings));
    const [to, database] = [
      { host: '127.0.0.1', port: postgres.port, user: 'postgres' },
      `test${++databases}`,
    ];
    const admin = new pg.Pool(to);
    await admin.query(`CREATE DATABASE ${database}`);
    await admin.end();
    const pool = new pg.Pool({ ...to, database }).on('error', () => {});
    onTestFinished(() => pool.end());
    const env = { PGHOST: to.host, PGPORT: String(to.port), PGUSER: to.user, PGDATABASE: database };
    return { postgres, pool, env };
  };
}

/** Whether a statement is a shared update through the store's function. */
export const callsFunction = (sql: string): boolean => sql.includes('evenkeel_documents_update_');

export function gate() {
  let open = () => {};
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { opened, open };
}

/** Workers with the store in one test cluster. A test can hold back, fail or count their statements. */
export async function startCarts(
  pool: pg.Pool,
  options: PostgresStoreOptions<Cart> = {},
  workerOptions = {},
) {
  await createTables(pool, { schema: options.schema });
  const cluster = await startTestCluster({ leaseMs: 8_000, timeoutMs: 100_000 });
  onTestFinished(() => cluster.close());
  const workers: Worker<'carts' | 'profiles', Documents<Cart>>[] = [];
  const ownerOf = (key: string, resource: 'carts' | 'profiles' = 'carts') =>
    workers.find((worker) => worker.owns(resource, key) !== null)!;
  const service = {
    cluster,
    ownerOf,
    errors: [] as EvenkeelError[],
    warnings: [] as unknown[],
    /** Gets each statement about a key, with a function that sends it. */
    intercept: (_sql: string, send: Send, _key: unknown) => send(),
    async join(id: string) {
      const own = {
        options: pool.options,
        query: (sql, values) =>
          typeof values?.[1] === 'string' && !sql.includes('ORDER BY alarm_at')
            ? service.intercept(sql, () => pool.query(sql, values), values[1])
            : pool.query(sql, values),
      };
      const onError = (error: EvenkeelError) => void service.errors.push(error);
      const onWarning = ({ data }: EvenkeelError) => void service.warnings.push(data['reason']);
      const worker = await cluster.join({
        ...{ id, resources: { carts: { shards: 4 }, profiles: { shards: 4 } }, onError: () => {} },
        ...workerOptions,
        ...postgresStore<Cart>(own as Pool, { empty: () => ({ items: [] }), onError, onWarning, ...options }),
      });
      workers.push(worker);
      await cluster.settled();
      return worker;
    },
    /** Returns a key's state as a socket's handler keeps it, outside any request. */
    stateOf: (key: string) => ownerOf(key).run('carts', key, ({ state }) => state),
    read: (key: string) => ownerOf(key).run('carts', key, ({ state }) => state.read(key)),
    delete: (key: string) => ownerOf(key).run('carts', key, ({ state }) => state.delete(key)),
    change: <T>(key: string, edit: Edit<Cart, T>) =>
      ownerOf(key).run('carts', key, ({ state }) => state.change(key, edit)),
    add: (key: string, item: unknown) => service.change(key, (cart) => cart.items.push(item)),
    /** Returns the items in the database, by key. */
    async stored() {
      const { rows } = await pool.query("SELECT key, data FROM evenkeel_documents WHERE resource = 'carts'");
      return Object.fromEntries(rows.map(({ key, data }) => [key, data.items]));
    },
    /** Makes the next write time out for its worker. Returns a function that lets it reach the database after all. */
    loseNextWrite() {
      let late: Send;
      service.intercept = (sql, send) => {
        if (sql.startsWith('SELECT') && !callsFunction(sql)) return send();
        [late, service.intercept] = [send, (_, next) => next()];
        throw new Error('Query read timeout');
      };
      return () => late();
    },
  };
  await service.join('w1');
  return service;
}
