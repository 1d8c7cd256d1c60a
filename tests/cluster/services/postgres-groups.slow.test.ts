import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi, type TestContext } from 'vitest';
import {
  createTables,
  postgresStore,
  type PostgresStoreOptions,
} from '../../../src/client/postgres/index.ts';
import { createSystemClock } from '../../../src/platform/clock.ts';
import { until } from '../../support/processes/cluster.ts';
import {
  callsFunction,
  gate,
  startCarts,
  usePostgres,
  type Cart,
} from '../../support/worlds/postgres-service.ts';

const database = usePostgres();
const range = (count: number) => [...Array(count).keys()];

async function start(context: TestContext, options?: PostgresStoreOptions<Cart>, workerOptions?: object) {
  const { pool } = await database(context);
  return { pool, carts: await startCarts(pool, options, workerOptions) };
}

type Carts = Awaited<ReturnType<typeof startCarts>>;
const outcomesOf = async (calls: Promise<unknown>[]) =>
  (await Promise.allSettled(calls)).map((each) =>
    each.status === 'fulfilled' ? each.value : each.reason.message,
  );

/** Adds `first` to the key `k`, and holds its write back until `land` is called. Later statements go through `then`. */
async function holdWrite(carts: Carts, then: Carts['intercept'] = (_, send) => send()) {
  await carts.change('k', () => {});
  const [sent, mayLand] = [gate(), gate()];
  carts.intercept = (_, send) => ((carts.intercept = then), sent.open(), mayLand.opened.then(send));
  const first = carts.add('k', 'first');
  await sent.opened;
  /** Resolves once the edits before it have run. It stores nothing itself. */
  const edited = () => new Promise((ran) => void carts.change('k', ran).catch(() => {}));
  return { first, land: () => edited().then(mayLand.open) };
}

describe('the changes of one key', () => {
  it('that arrive during a write share the next one, and get no answer before it', async (context) => {
    const { carts } = await start(context);
    const seen = { statements: 0, answers: 0, answersBefore: -1, told: [] as number[] };
    const { land } = await holdWrite(
      carts,
      (_, send) => (seen.statements++, (seen.answersBefore = seen.answers), send()),
    );
    const calls = range(30).map((n) =>
      carts
        .change('k', (cart, { afterStore }) => {
          afterStore(() => seen.told.push(n));
          cart.items.push(n);
          if (n === 7) throw new Error('refused');
        })
        .finally(() => seen.answers++),
    );
    expect(await carts.read('k')).toEqual({ items: [] });
    await land();
    expect((await outcomesOf(calls)).filter(Boolean)).toEqual(['refused']);
    const kept = range(30).filter((n) => n !== 7);
    expect(seen).toEqual({ statements: 1, answers: 30, answersBefore: 0, told: kept });
    expect(await carts.stored()).toEqual({ k: ['first', ...kept] });
  });

  it('run again in their order if somebody else has written the row', async (context) => {
    const { carts, pool } = await start(context);
    const { first, land } = await holdWrite(carts);
    const calls = [first, carts.add('k', 'a'), carts.add('k', 'b')];
    await pool.query(`UPDATE evenkeel_documents SET version = DEFAULT, data = '{"items":["gift"]}'`);
    await land();
    expect(await Promise.all(calls)).toEqual([2, 3, 4]);
    expect(await carts.stored()).toEqual({ k: ['gift', 'first', 'a', 'b'] });
  });

  it.for([true, false])(
    'are never repeated after a write of unknown outcome, which has landed: %s',
    async (lands, context) => {
      const { carts } = await start(context);
      const later: Promise<unknown>[] = [];
      const { land } = await holdWrite(carts, async (_, send) => {
        carts.intercept = (__, next) => next();
        await new Promise((ran) =>
          later.push(carts.change('k', (cart) => (ran(0), cart.items.push('later')))),
        );
        if (lands) await send();
        throw new Error('Query read timeout');
      });
      const calls = [carts.add('k', 'a'), carts.add('k', 'b')];
      await land();
      expect(await outcomesOf(calls)).toEqual(['Query read timeout', 'Query read timeout']);
      await Promise.all(later);
      expect(await carts.stored()).toEqual({ k: lands ? ['first', 'a', 'b', 'later'] : ['first', 'later'] });
    },
  );

  it('do not fail together for a document that the database refuses', async (context) => {
    const { carts, pool } = await start(context);
    await pool.query(
      `ALTER TABLE evenkeel_documents ADD CONSTRAINT clean CHECK (data::text NOT LIKE '%bad%')`,
    );
    const { land } = await holdWrite(carts);
    const calls = ['a', 'bad', 'b'].map((item) => carts.add('k', item));
    await land();
    expect(await outcomesOf(calls)).toEqual([2, expect.stringContaining('"clean"'), 3]);
  });

  it('keep their order and their async context across a reload and conflicts', async (context) => {
    const { carts, pool } = await start(context);
    const tenant = new AsyncLocalStorage<number>();
    const { first, land } = await holdWrite(carts);
    const add = (n: number) =>
      tenant.run(n, () => carts.change('k', (cart) => cart.items.push(tenant.getStore())));
    const before = add(0);
    await pool.query('UPDATE evenkeel_documents SET version = DEFAULT');
    const landing = land();
    await carts.ownerOf('k').run('carts', 'k', ({ reload }) => reload());
    await Promise.all([first, before, landing, add(1), add(2)]);
    expect(await carts.stored()).toEqual({ k: ['first', 0, 1, 2] });
  });
});

describe('different keys', () => {
  const KEYS = ['', `'"\\`, 'ä😀\n', 'NULL', ...range(46).map((n) => `k${n}`)];
  const addToAll = (carts: Carts, item: unknown) => KEYS.map((key) => carts.add(key, item));

  it('share the statements of their loads and changes', async (context) => {
    // On a busy machine, a running clock would end the slice of 5 ms between two edits, and so split their statement.
    const clock = { ...createSystemClock(), now: () => 0 };
    const { carts, pool } = await start(context, { clock, onAlarm() {} });
    await pool.query(
      `INSERT INTO evenkeel_documents (resource, key, data) SELECT 'carts', key, json_build_object('items', ARRAY[key], 'old', $2::json) FROM unnest($1::text[]) key`,
      [KEYS, JSON.stringify('\0\ud800')],
    );
    let statements = 0;
    carts.intercept = (_, send) => (statements++, send());
    const at = new Date('2100-01-01T00:00:00.123Z');
    await Promise.all(
      KEYS.map((key) =>
        carts.change(key, (cart, change) => (change.setAlarm(at), cart.items.push('\0\ud800'))),
      ),
    );
    const { rows } = await pool.query('SELECT DISTINCT alarm_at FROM evenkeel_documents');
    expect({ statements, rows, stored: await carts.stored() }).toEqual({
      statements: 2,
      rows: [{ alarm_at: at }],
      stored: Object.fromEntries(KEYS.map((key) => [key, [key, '\0\ud800']])),
    });
  });

  it('neither wait for a locked row, nor fail for a refused document', async (context) => {
    const { carts, pool } = await start(context);
    await Promise.all(addToAll(carts, 0));
    await pool.query(`ALTER TABLE evenkeel_documents ADD CHECK (key <> 'k1' OR data::text NOT LIKE '%bad%')`);
    const other = await pool.connect();
    onTestFinished(() => other.release());
    for (const item of ['good', 'bad']) {
      await other.query(`BEGIN; SELECT FROM evenkeel_documents WHERE key = '' FOR UPDATE`);
      const [locked, ...free] = addToAll(carts, item);
      const failures = (await outcomesOf(free)).filter((each) => typeof each === 'string');
      expect(failures).toHaveLength(item === 'bad' ? 1 : 0);
      await other.query('COMMIT');
      await locked;
    }
  });

  it('are not written twice after a shared statement of unknown outcome', async (context) => {
    const { carts } = await start(context);
    await Promise.all(addToAll(carts, 0));
    carts.intercept = (_, send) => send().then(() => Promise.reject(new Error('Query read timeout')));
    expect(new Set(await outcomesOf(addToAll(carts, 1)))).toEqual(new Set(['Query read timeout']));
    expect(new Set(Object.values(await carts.stored()).map(String))).toEqual(new Set(['0,1']));
  });

  it('load one by one after their shared load has failed', async (context) => {
    const { carts } = await start(context);
    carts.intercept = (sql, send) => (sql.includes('LATERAL') ? Promise.reject(new Error('reset')) : send());
    expect(await Promise.all(KEYS.map(carts.read))).toEqual(KEYS.map(() => undefined));
  });

  it('do not fail together if the pool wraps the error of a refused document', async (context) => {
    const { carts, pool } = await start(context, { groupCommit: true });
    await Promise.all(addToAll(carts, 0));
    await pool.query(`ALTER TABLE evenkeel_documents ADD CHECK (key <> 'k1') NOT VALID`);
    carts.intercept = (_, send) => send().catch((cause) => Promise.reject(new Error('failed', { cause })));
    expect((await outcomesOf(addToAll(carts, 1))).filter((each) => each !== 2)).toEqual(['failed']);
  });

  it('are written while a test fakes setImmediate', async (context) => {
    const { carts } = await start(context);
    const state = await carts.stateOf('k');
    vi.useFakeTimers({ toFake: ['setImmediate'] });
    await state.change('k', (cart) => cart.items.push('tea')).finally(() => vi.useRealTimers());
    expect(await carts.stored()).toEqual({ k: ['tea'] });
  });

  it('are found through the index, also with old statistics', async (context) => {
    const { carts, pool } = await start(context);
    await pool.query(`ALTER TABLE evenkeel_documents SET (autovacuum_enabled = false); ANALYZE;
      INSERT INTO evenkeel_documents (resource, key, data) SELECT 'carts', 'k' || n, '{"items":[]}' FROM generate_series(0, 99999) n`);
    const blocks: number[] = [];
    carts.intercept = async (sql, send, items) => {
      const client = await pool.connect();
      // The first call of a function also reads the catalogs, to make its plan.
      await client.query('BEGIN');
      await client.query(sql, ['carts', items]);
      await client.query('ROLLBACK; BEGIN');
      const { rows } = await client.query(`EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) ${sql}`, ['carts', items]);
      await client.query('ROLLBACK').finally(() => client.release());
      const { Plan: plan } = rows[0]['QUERY PLAN'][0];
      blocks.push(plan['Shared Hit Blocks'] + plan['Shared Read Blocks']);
      return send();
    };
    await Promise.all(range(10).map((n) => carts.add(`k${n * 9_000}`, n)));
    expect(blocks).toHaveLength(2);
    expect(Math.max(...blocks)).toBeLessThan(300);
  });
});

describe('a table with a rule of the program', () => {
  const CHECK = `ALTER TABLE evenkeel_documents ADD CHECK (json_array_length(data->'items') < 100)`;

  async function startWith(context: TestContext, sql: string, options?: PostgresStoreOptions<Cart>) {
    const { pool } = await database(context);
    await createTables(pool);
    await pool.query(sql);
    return startCarts(pool, options);
  }

  /** Returns how many statements ten changes of one key take. */
  async function countStatements(carts: Carts) {
    await carts.change('k', (_, change) => change.replace({ items: [] }));
    let statements = 0;
    carts.intercept = (_, send) => (statements++, send());
    await Promise.all(range(10).map((n) => carts.add('k', n)));
    return statements;
  }

  it('is shown every change, so that none is acknowledged which it would refuse', async (context) => {
    const carts = await startWith(context, CHECK);
    const lengths = [0, 1, 100, 2];
    const calls = lengths.map((n) => carts.change('k', (cart) => (cart.items = range(n)).length));
    expect(await outcomesOf(calls)).toEqual([0, 1, expect.stringContaining('check constraint'), 2]);
  });

  const RULES = [
    CHECK,
    'ALTER TABLE evenkeel_documents ADD CHECK (true)',
    'CREATE RULE r AS ON DELETE TO evenkeel_documents DO ALSO NOTIFY gone',
    `CREATE UNIQUE INDEX ON evenkeel_documents ((data->>'mail'))`,
    `ALTER TABLE evenkeel_documents ADD items text GENERATED ALWAYS AS (data->>'items') STORED NOT NULL`,
    'CREATE PUBLICATION capture FOR TABLE evenkeel_documents',
    'CREATE PUBLICATION capture FOR ALL TABLES',
    'CREATE PUBLICATION capture FOR TABLES IN SCHEMA public',
    'CREATE TRIGGER t BEFORE UPDATE ON evenkeel_documents FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()',
    'CREATE TABLE notes (resource text, key text, FOREIGN KEY (resource, key) REFERENCES evenkeel_documents)',
  ];

  it.for(RULES)('gets no group commit: %s', async (sql, context) => {
    const carts = await startWith(context, sql);
    expect([await countStatements(carts), carts.warnings]).toEqual([10, []]);
  });

  /** Returns how many writes of ten changes of one key take effect. */
  async function countWrites(carts: Carts) {
    let writes = 0;
    carts.intercept = async (sql, send) => {
      const result = await send();
      if (sql.startsWith('UPDATE') || callsFunction(sql)) writes += result.rows.length;
      return result;
    };
    await Promise.all(range(10).map((n) => carts.add('k', n)));
    return writes;
  }

  it.for(RULES)('gets no shared write from the moment of: %s', async (sql, context) => {
    const { carts, pool } = await start(context);
    await carts.add('k', 'old');
    await pool.query(sql);
    expect(await countWrites(carts)).toBe(10);
  });

  it('gets no shared write once one of its partitions has the rule', async (context) => {
    const { pool } = await database(context);
    await createTables(pool);
    await pool.query(
      `ALTER TABLE evenkeel_documents RENAME TO part;
      CREATE TABLE evenkeel_documents (LIKE part INCLUDING ALL) PARTITION BY LIST (resource);
      ALTER TABLE evenkeel_documents ATTACH PARTITION part DEFAULT`,
    );
    const carts = await startCarts(pool);
    await carts.add('k', 'old');
    expect(await countWrites(carts)).toBeLessThan(10);
    await pool.query(CHECK.replace('evenkeel_documents', 'part'));
    expect(await countWrites(carts)).toBe(10);
  });

  it.for([
    `CREATE INDEX ON evenkeel_documents ((data->>'mail'))`,
    'CREATE TABLE other (); CREATE PUBLICATION capture FOR TABLE other',
    'ALTER TABLE evenkeel_documents ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON evenkeel_documents USING (false)',
  ])('goes on sharing writes, which search for no rule, after: %s', async (sql, context) => {
    const { carts, pool } = await start(context);
    await carts.add('k', 'old');
    await pool.query(sql);
    expect(await countWrites(carts)).toBeLessThan(10);
    carts.intercept = (sent, send) => (expect(sent).not.toContain('pg_trigger'), send());
    await Promise.all(range(10).map((n) => carts.add('k', n)));
    expect((await carts.stored()).k).toHaveLength(21);
  });

  it.for([undefined, true])(
    'runs each edit once if a trigger sets the version (groupCommit: %s)',
    async (groupCommit, context) => {
      const sql = `CREATE FUNCTION renew() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      NEW.version = gen_random_uuid(); RETURN NEW; END $$;
      CREATE TRIGGER renew BEFORE INSERT OR UPDATE ON evenkeel_documents FOR EACH ROW EXECUTE FUNCTION renew()`;
      const carts = await startWith(context, sql, { groupCommit });
      let edits = 0;
      for (const _ of range(3)) await Promise.all(range(20).map((n) => carts.change(`k${n}`, () => edits++)));
      expect(edits).toBe(60);
    },
  );

  it.for([
    { sql: CHECK, groupCommit: true },
    { sql: `CREATE INDEX ON evenkeel_documents ((data->>'mail'))`, groupCommit: undefined },
  ])(
    'has group commit if asked, or if the rule refuses nothing: %j',
    async ({ sql, groupCommit }, context) => {
      const carts = await startWith(context, sql, { groupCommit });
      expect(await countStatements(carts)).toBeLessThan(10);
      expect(carts.warnings).toEqual([]);
    },
  );

  it('is assumed if the database refuses the search for one', async (context) => {
    const { pool } = await database(context);
    await createTables(pool);
    const carts = await startCarts({
      query: (sql, values) => pool.query(sql.replace('pg_trigger', 'no_such_catalog'), values),
    });
    expect([await countStatements(carts), carts.warnings]).toEqual([10, []]);
  });

  it('is not looked for again by every check', async (context) => {
    const { pool } = await database(context);
    await createTables(pool);
    let looks = 0;
    const { check } = postgresStore(
      { query: (sql) => ((looks += Number(sql.includes('pg_trigger'))), pool.query(sql)) },
      { clock: { ...createSystemClock(), now: () => 0 } },
    );
    for (const _ of range(3)) await check();
    expect(looks).toBe(1);
  });

  it('is noticed at once, and its removal a minute later', async (context) => {
    let skippedMs = 0;
    const clock = { ...createSystemClock(), now: () => performance.now() + skippedMs };
    const { carts, pool } = await start(context, { clock });
    await pool.query(CHECK);
    const calls = [0, 100, 2].map((n) => carts.change('k', (cart) => (cart.items = range(n)).length));
    expect(await outcomesOf(calls)).toEqual([0, expect.stringContaining('check constraint'), 2]);
    expect(await countStatements(carts)).toBe(10);
    await pool.query('ALTER TABLE evenkeel_documents DROP CONSTRAINT evenkeel_documents_data_check');
    skippedMs = 60_000;
    await until('the removal to be noticed', async () => (await countStatements(carts)) < 10);
  });
});

it('two writers of the same keys lose no acknowledged change, and store no refused one', async (context) => {
  const { carts, pool } = await start(context);
  const services = [carts, await startCarts(pool)];
  const acknowledged: number[] = [];
  await Promise.all(
    range(16).map(async (caller) => {
      for (let n = 100 * caller; n < 100 * caller + 40; n++) {
        await services[caller % 2]!.change(`k${n % 3}`, (cart) =>
          (n % 5 === 0 ? sleep(1) : Promise.resolve()).then(() => cart.items.push(n)),
        ).then(
          () => acknowledged.push(n),
          (error) => expect(error.code).toBe('conflict'),
        );
      }
    }),
  );
  expect(acknowledged).not.toEqual([]);
  const ascending = (a: number, b: number) => a - b;
  expect(
    Object.values(await carts.stored())
      .flat()
      .sort(ascending),
  ).toEqual(acknowledged.sort(ascending));
});
