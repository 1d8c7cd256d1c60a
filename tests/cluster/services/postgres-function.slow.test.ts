// The function that lets PostgreSQL keep the plan of a shared update.
import { execFileSync } from 'node:child_process';
import { PGlite } from '@electric-sql/pglite';
import pg from 'pg';
import postgresJs from 'postgres';
import { describe, expect, it, onTestFinished, type TestContext } from 'vitest';
import { createTables, TABLES_SQL } from '../../../src/client/postgres/index.ts';
import { createSystemClock } from '../../../src/platform/clock.ts';
import { until } from '../../support/processes/cluster.ts';
import { needs } from '../../support/processes/installed.ts';
import { postgresProgram, startPgBouncer } from '../../support/processes/postgres.ts';
import { callsFunction, startCarts, usePostgres } from '../../support/worlds/postgres-service.ts';

const database = usePostgres(['wal_level=logical', 'autovacuum=off']);
const range = (count: number) => [...Array(count).keys()];
const KEYS = ['a', 'b', 'c', 'd'];
const FUNCTIONS = `SELECT oid::regprocedure::text AS name, proowner::regrole::text AS owner, xmin::text
  FROM pg_proc WHERE proname LIKE 'evenkeel%'`;
const AUDIT = `CREATE TABLE audit (); CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  INSERT INTO audit DEFAULT VALUES; RETURN NULL; END $$;
  CREATE TRIGGER note AFTER UPDATE ON evenkeel_documents FOR EACH ROW EXECUTE FUNCTION note()`;

type Carts = Awaited<ReturnType<typeof startCarts>>;

function poolWith(pool: pg.Pool, settings: pg.PoolConfig): pg.Pool {
  const other = new pg.Pool({ ...pool.options, ...settings }).on('error', () => {});
  onTestFinished(() => other.end());
  return other;
}

/** Roles belong to the server, so each has the name of its test's database in its own. */
async function addRole(pool: pg.Pool, kind: string): Promise<string> {
  const role = `${kind}_${pool.options.database}`;
  await pool.query(`CREATE ROLE ${role} LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC;
    GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO ${role}`);
  return role;
}

/** Adds items to each key at once, and returns how many rows the function and the plain shared statement have written. */
async function addToAll(carts: Carts, items = 1) {
  const written = { byFunction: 0, byStatement: 0 };
  carts.intercept = async (sql, send) => {
    const result = await send();
    if (callsFunction(sql)) written.byFunction += result.rows.length;
    if (sql.includes('json_to_recordset')) written.byStatement += result.rows.length;
    return result;
  };
  await Promise.all(range(items).flatMap((item) => KEYS.map((key) => carts.add(key, item))));
  return written;
}
const BY_FUNCTION = { byFunction: KEYS.length, byStatement: 0 };
const BY_STATEMENT = { byFunction: 0, byStatement: KEYS.length };

/** Starts a worker whose keys have rows. `skipMinute` moves the clock of its store. */
async function startFilled(pool: pg.Pool, schema?: string) {
  let skippedMs = 0;
  const clock = { ...createSystemClock(), now: () => performance.now() + skippedMs };
  const carts = await startCarts(pool, { clock, schema, trustMs: 3_600_000, idleMs: 3_600_000 });
  await addToAll(carts);
  return { carts, skipMinute: () => (skippedMs += 60_000) };
}

/** The store has one connection, so each of its calls meets the plan of the call before. */
async function startPlanned(context: TestContext) {
  const { pool } = await database(context);
  const own = poolWith(pool, { max: 1, idleTimeoutMillis: 0 });
  const started = await startFilled(own);
  expect(await addToAll(started.carts)).toEqual(BY_FUNCTION);
  return { pool, own, ...started };
}

const untilFunctionIsUsed = (carts: Carts) =>
  until('a call of the function', async () => (await addToAll(carts)).byFunction > 0);

describe('a kept plan', () => {
  it.for([
    AUDIT,
    'ALTER TABLE evenkeel_documents ADD CHECK (true)',
    'CREATE PUBLICATION capture FOR ALL TABLES',
    `SELECT pg_create_logical_replication_slot('capture', 'test_decoding')`,
  ])('writes nothing from the moment of: %s', async (sql, context) => {
    const { carts, pool } = await startPlanned(context);
    await pool.query(sql);
    onTestFinished(async () => {
      await pool.query('SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots');
    });
    expect(await addToAll(carts, 5)).toEqual({ byFunction: 0, byStatement: 0 });
    expect(await carts.stored()).toMatchObject({ a: [0, 0, ...range(5)] });
  });

  it('shows every change to a trigger whose migration it has waited for', async (context) => {
    const { carts, pool } = await startPlanned(context);
    const migration = await pool.connect();
    onTestFinished(() => migration.release(true));
    await migration.query(`BEGIN; ${AUDIT}`);
    const added = addToAll(carts, 5);
    const waiting = 'SELECT FROM pg_locks WHERE NOT granted';
    await until('the call to wait', async () => (await pool.query(waiting)).rowCount === 1);
    await migration.query('COMMIT');
    expect((await added).byFunction).toBe(0);
    expect((await pool.query('SELECT FROM audit')).rowCount).toBe(5 * KEYS.length);
  });

  it.for([
    { index: `((data->>'mail'))`, isCalled: true },
    { index: `(resource, (data->>'mail')) WHERE resource = 'carts'`, isCalled: true },
    { index: `(resource, (data->>'mail'))`, isCalled: false },
  ])('reads few blocks after an empty table has grown, or is not used: $index', async (each, context) => {
    const { carts, pool, own } = await startPlanned(context);
    await pool.query(`CREATE INDEX ON evenkeel_documents ${each.index}`);
    await pool.query('VACUUM evenkeel_documents');
    for (const rows of [0, 0, 1_000, 100_000]) {
      await pool.query(`INSERT INTO evenkeel_documents (resource, key, data)
        SELECT 'carts', n, '{"items":[]}' FROM generate_series(1, ${rows}) n ON CONFLICT DO NOTHING`);
      await addToAll(carts);
    }
    const seen: { isCalled: boolean; blocks: number }[] = [];
    carts.intercept = async (sql, send, items) => {
      await own.query('BEGIN');
      const { rows } = await own.query(`EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) ${sql}`, ['carts', items]);
      await own.query('ROLLBACK');
      const { Plan: plan } = rows[0]['QUERY PLAN'][0];
      seen.push({
        isCalled: callsFunction(sql),
        blocks: plan['Shared Hit Blocks'] + plan['Shared Read Blocks'],
      });
      return send();
    };
    await Promise.all(KEYS.map((key) => carts.add(key, 1)));
    expect(seen).toMatchObject([{ isCalled: each.isCalled }]);
    expect(seen[0]!.blocks).toBeLessThan(300);
  });

  it('follows a table that is made again', async (context) => {
    const { carts, pool } = await startPlanned(context);
    await pool.query(`ALTER TABLE evenkeel_documents RENAME TO former;
      CREATE TABLE evenkeel_documents (LIKE former INCLUDING ALL); INSERT INTO evenkeel_documents TABLE former`);
    await addToAll(carts);
    await pool.query('DROP TABLE former');
    expect(await addToAll(carts)).toEqual(BY_FUNCTION);
    expect(await carts.stored()).toMatchObject({ a: [0, 0, 0, 0] });
  });
});

describe('the function', () => {
  it('is made once by workers that start together, for each schema', async (context) => {
    const { pool } = await database(context);
    await pool.query(TABLES_SQL);
    const startAll = () =>
      Promise.all(range(8).map((n) => createTables(pool, { schema: n % 2 ? 'Büro-1' : undefined })));
    await startAll();
    const { rows } = await pool.query(FUNCTIONS);
    await startAll();
    expect([rows.length, (await pool.query(FUNCTIONS)).rows]).toEqual([2, rows]);
    const { carts } = await startFilled(pool, 'Büro-1');
    expect([await addToAll(carts), await carts.stored()]).toEqual([BY_FUNCTION, {}]);
  });

  it('is not needed by a role that can make nothing, which uses it once the owner has made it', async (context) => {
    const { pool } = await database(context);
    await pool.query(TABLES_SQL);
    const { carts, skipMinute } = await startFilled(poolWith(pool, { user: await addRole(pool, 'service') }));
    expect([await addToAll(carts), (await pool.query(FUNCTIONS)).rows]).toEqual([BY_STATEMENT, []]);
    await createTables(pool);
    skipMinute();
    await untilFunctionIsUsed(carts);
  });

  it.for([
    'REVOKE SELECT ON pg_proc FROM PUBLIC',
    'ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC',
    `CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no'; END $$;
      CREATE EVENT TRIGGER refuse ON ddl_command_start WHEN TAG IN ('CREATE FUNCTION') EXECUTE FUNCTION refuse()`,
  ])('is left out after: %s', async (sql, context) => {
    const { pool } = await database(context);
    await pool.query(sql);
    await createTables(pool);
    const { carts } = await startFilled(poolWith(pool, { user: await addRole(pool, 'service') }));
    expect(await addToAll(carts)).toEqual(BY_STATEMENT);
  });

  it("is used only while it belongs to the table's owner", async (context) => {
    const { pool } = await database(context);
    await pool.query(TABLES_SQL);
    const [owner, other] = [await addRole(pool, 'owner'), await addRole(pool, 'other')];
    await pool.query(`ALTER TABLE evenkeel_documents OWNER TO ${owner}`);
    await createTables(pool);
    const [made] = (await pool.query(FUNCTIONS)).rows;
    expect(made.owner).toBe(owner);
    await pool.query(`ALTER FUNCTION ${made.name} OWNER TO ${other}`);
    const { carts, skipMinute } = await startFilled(poolWith(pool, { user: owner }));
    expect(await addToAll(carts)).toEqual(BY_STATEMENT);
    await createTables(pool);
    skipMinute();
    await untilFunctionIsUsed(carts);
  });

  it('may be dropped while workers use it', async (context) => {
    const { carts, pool, skipMinute } = await startPlanned(context);
    await pool.query(`DROP FUNCTION ${(await pool.query(FUNCTIONS)).rows[0].name}`);
    await addToAll(carts);
    expect(await addToAll(carts)).toEqual(BY_STATEMENT);
    expect(await carts.stored()).toMatchObject({ a: [0, 0, 0, 0] });
    await createTables(pool);
    skipMinute();
    await untilFunctionIsUsed(carts);
  });

  it('works after a dump and a restore', async (context) => {
    const { pool, env } = await database(context);
    await createTables(pool);
    const restored = await database(context);
    const input = execFileSync(postgresProgram('pg_dump'), { env });
    execFileSync(postgresProgram('psql'), ['-v', 'ON_ERROR_STOP=1'], { env: restored.env, input });
    const { rows } = await restored.pool.query(FUNCTIONS);
    const { carts } = await startFilled(restored.pool);
    expect(await addToAll(carts)).toEqual(BY_FUNCTION);
    expect((await restored.pool.query(FUNCTIONS)).rows).toEqual(rows);
  });

  it('works through PgBouncer in transaction mode, and leaves no setting behind', async (context) => {
    needs(context, 'pgbouncer');
    const { postgres, pool: direct } = await database(context);
    const bouncer = await startPgBouncer(postgres);
    onTestFinished(bouncer.stop);
    const pool = poolWith(direct, { port: bouncer.port });
    const { carts } = await startFilled(pool);
    const ask = () => pool.query(`SELECT current_setting('enable_seqscan') AS scans, pg_sleep(0.01)`);
    for (const _ of range(10)) {
      const [answers, written] = await Promise.all([Promise.all(range(6).map(ask)), addToAll(carts)]);
      expect([new Set(answers.map(({ rows }) => rows[0].scans)), written]).toEqual([
        new Set(['on']),
        BY_FUNCTION,
      ]);
    }
  });

  it('works with the driver postgres', async (context) => {
    const { host, port, user, database: name } = (await database(context)).pool.options;
    const sql = postgresJs({ host, port, user, database: name, onnotice() {} });
    onTestFinished(() => sql.end());
    const { carts } = await startFilled({
      query: async (text, values) => ({ rows: await sql.unsafe(text, values) }),
    });
    expect(await addToAll(carts)).toEqual(BY_FUNCTION);
  });

  it('works in PGlite', async () => {
    const lite = new PGlite();
    onTestFinished(() => lite.close());
    const { carts } = await startFilled({ query: (text, values) => lite.query(text, values) });
    expect(await addToAll(carts)).toEqual(BY_FUNCTION);
  });
});
