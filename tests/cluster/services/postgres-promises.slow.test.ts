// The promises at the top of the store's reference, as far as they need a real database.
import { AsyncLocalStorage } from 'node:async_hooks';
import pg from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createTables, postgresStore } from '../../../src/client/postgres/index.ts';
import { until } from '../../support/processes/cluster.ts';
import { startCarts, usePostgres } from '../../support/worlds/postgres-service.ts';

const database = usePostgres(['wal_level=logical']);
const range = (count) => [...Array(count).keys()];
const GIFT = `UPDATE evenkeel_documents SET data = '{"items":["gift"]}'`;
const trigger = (
  when,
  body,
) => `CREATE FUNCTION act() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${body} END $$;
  CREATE TRIGGER act ${when} ON evenkeel_documents FOR EACH ROW EXECUTE FUNCTION act()`;

async function start(context, options?) {
  const { pool } = await database(context);
  return { pool, carts: await startCarts(pool, options) };
}

function poolWith(pool, settings) {
  const other = new pg.Pool({ ...pool.options, ...settings }).on('error', () => {});
  onTestFinished(() => other.end());
  return other;
}

describe('a plain UPDATE', () => {
  it('survives single and shared writes, and is seen by a delete', async (context) => {
    const { carts, pool } = await start(context, { onAlarm() {} });
    for (const key of 'abcd') await carts.add(key, 'old');
    await pool.query(GIFT);
    await carts.add('a', 1);
    await Promise.all([carts.add('b', 1), carts.add('c', 1)]);
    expect(await carts.change('d', (cart, change) => (change.delete(), cart.items))).toEqual(['gift']);
    expect(await carts.stored()).toEqual({ a: ['gift', 1], b: ['gift', 1], c: ['gift', 1] });
    await pool.query(`UPDATE evenkeel_documents SET alarm_at = '2100-01-01Z'`);
    expect(await carts.change('a', (_, { alarm }) => alarm)).toEqual(new Date('2100-01-01Z'));
  });

  it('survives between the two attempts of a repeated write', async (context) => {
    const { carts, pool } = await start(context);
    await carts.add('k', 'old');
    carts.intercept = async (_, send) => {
      carts.intercept = (__, next) => next();
      await send();
      await pool.query(GIFT);
      return send();
    };
    await Promise.all([carts.add('k', 1), carts.add('k', 2)]);
    expect(await carts.stored()).toEqual({ k: ['gift', 2] });
  });

  it('of a trigger is what callers read', async (context) => {
    const { carts, pool } = await start(context);
    await pool.query(trigger('BEFORE INSERT OR UPDATE', `NEW.data = '{"items":["gift"]}'; RETURN NEW;`));
    for (const item of ['inserted', 'updated']) {
      await carts.add('k', item);
      expect(await carts.read('k')).toEqual({ items: ['gift'] });
    }
  });
});

it('a lock on another table that is published stops no write', async (context) => {
  const { carts, pool } = await start(context);
  await pool.query('CREATE TABLE orders (); CREATE PUBLICATION capture FOR TABLE orders');
  const migration = await pool.connect();
  await migration.query('BEGIN; LOCK orders');
  const added = Promise.all(range(20).map((n) => carts.add(`k${n % 2}`, n)));
  await expect(added.finally(() => migration.release(true))).resolves.toHaveLength(20);
});

describe('a stored number that a double cannot hold', () => {
  async function startWith(context, json) {
    const { carts, pool } = await start(context);
    await carts.add('k', 0);
    await pool.query('UPDATE evenkeel_documents SET data = $1', [json]);
    const text = async () => (await pool.query('SELECT data::text FROM evenkeel_documents')).rows[0].data;
    return { carts, text };
  }

  it('keeps its digits through further changes', async (context) => {
    const { carts, text } = await startWith(
      context,
      '{"net":8.4033613445378151261,"items":[9007199254740993]}',
    );
    await carts.add('k', 1);
    await Promise.all([
      carts.add('k', '8.403361344537815'),
      carts.change('k', ({ items }) => items.reverse().length),
    ]);
    expect(await text()).toBe(
      '{"net":8.4033613445378151261,"items":["8.403361344537815",1,9007199254740993]}',
    );
  });

  it('is refused if another stored number rounds to the same double', async (context) => {
    const { carts } = await startWith(context, '{"items":[9007199254740992,9007199254740993]}');
    await expect(carts.add('k', 1)).rejects.toMatchObject({ data: { reason: 'bad_value' } });
  });
});

describe('a key that may mean different rows', () => {
  const SECURE = 'ALTER TABLE evenkeel_documents ENABLE ROW LEVEL SECURITY';
  const refusal = { code: 'invalid_argument', data: { reason: 'rows_differ' } };

  it('is refused once row-level security applies, also from memory', async (context) => {
    const { pool } = await database(context);
    await createTables(pool);
    await pool.query('CREATE ROLE service LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO service');
    const service = poolWith(pool, { user: 'service' });
    const carts = await startCarts(service);
    await carts.add('k', 'tea');
    await pool.query(SECURE);
    await expect(postgresStore(service).check()).rejects.toMatchObject(refusal);
    for (const key of ['other', 'k']) await expect(carts.read(key)).rejects.toMatchObject(refusal);
  });

  it('gets no shared write once row-level security applies', async (context) => {
    const { pool } = await database(context);
    await createTables(pool);
    await pool.query(`CREATE ROLE writer LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO writer;
      CREATE POLICY few ON evenkeel_documents USING (true) WITH CHECK (json_array_length(data->'items') < 100)`);
    const carts = await startCarts(poolWith(pool, { user: 'writer' }));
    await carts.add('k', 'tea');
    await pool.query(SECURE);
    const calls = [0, 100, 2].map((n) => carts.change('k', (cart) => void (cart.items = range(n))));
    expect((await Promise.allSettled(calls))[1]).toMatchObject({ status: 'rejected' });
  });

  it('is refused behind a view', async (context) => {
    const { pool } = await database(context);
    await createTables(pool);
    await pool.query(
      'ALTER TABLE evenkeel_documents RENAME TO every; CREATE VIEW evenkeel_documents AS SELECT * FROM every',
    );
    await expect(postgresStore(pool).check()).rejects.toMatchObject(refusal);
  });

  it.for(['schema', 'database'])('is refused if the pool chooses a %s by caller', async (kind, context) => {
    const { pool } = await database(context);
    await createTables(pool, { schema: 'a' });
    const own =
      kind === 'schema' ? poolWith(pool, { options: '-c search_path=a' }) : (await database(context)).pool;
    await createTables(own);
    const tenant = new AsyncLocalStorage();
    const carts = await startCarts({
      query: (sql, values) => (tenant.getStore() ?? pool).query(sql, values),
    });
    await expect(tenant.run(own, () => carts.add('k', 'secret'))).rejects.toMatchObject(refusal);
    await expect(carts.read('k')).rejects.toMatchObject(refusal);
  });

  it('ends the worker if the database has moved for all callers', async (context) => {
    const [{ pool }, { pool: restored }] = [await database(context), await database(context)];
    await createTables(restored);
    let target = pool;
    const carts = await startCarts({ query: (sql, values) => target.query(sql, values) });
    await carts.add('k', 'tea');
    const worker = carts.ownerOf('k');
    await until('a passed check', async () => worker.ready);
    target = restored;
    expect(await worker.stopped).toMatchObject(refusal);
  });

  it('does not end the worker if the pool depends on the caller, since a new one would trust it again', async (context) => {
    const [{ pool }, { pool: own }] = [await database(context), await database(context)];
    await Promise.all([createTables(pool), createTables(own)]);
    const tenant = new AsyncLocalStorage();
    const { check } = postgresStore({
      query: (sql, values) => (tenant.getStore() ?? pool).query(sql, values),
    });
    await check();
    await expect(tenant.run(own, check)).resolves.toBeUndefined();
  });

  it.for(['staging', 'missing'])('is refused with the search_path %s,public', async (first, context) => {
    const { pool } = await database(context);
    await createTables(pool);
    await pool.query('CREATE SCHEMA staging');
    const staging = poolWith(pool, { options: `-c search_path=${first},public` });
    await expect(createTables(staging)).rejects.toMatchObject({ data: { reason: 'other_schema' } });
    await expect(postgresStore(staging).check()).rejects.toMatchObject({ data: { reason: 'other_schema' } });
    await postgresStore(staging, { schema: 'public' }).check();
  });

  it("is accepted with Supabase's search_path, which spells the user's schema with a backslash", async (context) => {
    const { pool } = await database(context);
    await createTables(pool);
    const own = poolWith(pool, { options: String.raw`-c search_path="\\$user",public,extensions` });
    expect((await own.query('SHOW search_path')).rows[0].search_path).toContain(String.raw`\$user`);
    await expect(postgresStore(own).check()).resolves.not.toThrow();
  });
});

describe('a watcher that is added while the store runs', () => {
  it.for(['updates', 'deletes'])('sees all %s, as a trigger', async (kind, context) => {
    const { carts, pool } = await start(context);
    await carts.add('k', 'old');
    const note = trigger(
      'AFTER INSERT OR UPDATE OR DELETE',
      'INSERT INTO audit DEFAULT VALUES; RETURN NULL;',
    );
    await pool.query(`CREATE TABLE audit (); ${note}`);
    await Promise.all(
      range(20).map((n) => (kind === 'deletes' && n % 2 ? carts.delete('k') : carts.add('k', n))),
    );
    expect((await pool.query('SELECT FROM audit')).rowCount).toBe(20);
  });

  it('sees all changes, as a slot', async (context) => {
    const { carts, pool } = await start(context);
    await carts.add('k', 'old');
    await pool.query(`SELECT pg_create_logical_replication_slot('capture', 'test_decoding')`);
    await Promise.all(range(20).map((n) => carts.add('k', n)));
    const changes = `SELECT FROM pg_logical_slot_get_changes('capture', NULL, NULL) WHERE data LIKE '%items%'`;
    expect((await pool.query(changes)).rowCount).toBe(20);
  });
});

it('a new document that breaks a unique index gets the error of the database', async (context) => {
  const { carts, pool } = await start(context);
  await pool.query(`CREATE UNIQUE INDEX ON evenkeel_documents ((data->>'items'))`);
  await carts.add('ann', 'tea');
  await expect(carts.add('bob', 'tea')).rejects.toMatchObject({ code: '23505' });
});

it('locked rows leave the pool to other keys without a statement_timeout', async (context) => {
  const { pool } = await database(context);
  await createTables(pool);
  const carts = await startCarts(poolWith(pool, { query_timeout: 1_000 }), { waitMs: 1_000 });
  const keys = ['a', 'b', 'c', 'd'];
  for (const key of keys) await carts.add(key, 0);
  const other = await pool.connect();
  onTestFinished(() => other.release(true));
  await other.query('BEGIN; SELECT FROM evenkeel_documents FOR UPDATE');
  for (const key of keys) await expect(carts.add(key, 1)).rejects.toThrow();
  expect((await pool.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount).toBeLessThanOrEqual(2);
});

it('commits that wait for a standby take no more connections than the pool has', async (context) => {
  const { pool } = await database(context);
  await createTables(pool);
  const limits = { max: 3, application_name: 'store', query_timeout: 1_000, connectionTimeoutMillis: 1_500 };
  const carts = await startCarts(poolWith(pool, limits), { groupCommit: false });
  const keys = range(8).map(String);
  for (const key of keys) await carts.add(key, 0);
  const setStandby = async (name) => {
    await pool.query(`ALTER SYSTEM SET synchronous_standby_names = '${name}'`);
    await pool.query('SELECT pg_reload_conf()');
  };
  onTestFinished(() => setStandby(''));
  await setStandby('missing');
  await until('a commit to wait', () => carts.add('0', 1).then(() => false, Boolean));
  await Promise.allSettled(keys.map((key) => carts.add(key, 1)));
  expect(await carts.read('unknown')).toBeUndefined();
  const { rowCount } = await pool.query(`SELECT FROM pg_stat_activity WHERE application_name = 'store'`);
  expect(rowCount).toBeLessThanOrEqual(3);
  await setStandby('');
  await until('a change to be stored', () => carts.add('7', 2).catch(() => false));
});
