import pg from 'pg';
import postgres from 'postgres';
import { createTables, postgresStore } from '../../../src/client/postgres/index.ts';
import { createSystemClock } from '../../../src/platform/clock.ts';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, type TestContext } from 'vitest';
import type { PostgresStoreOptions } from '../../../src/client/postgres/index.ts';
import { until } from '../../support/processes/cluster.ts';
import { gate, startCarts, usePostgres, type Cart } from '../../support/worlds/postgres-service.ts';

const database = usePostgres();
const range = (count: number) => [...Array(count).keys()];

async function start(context: TestContext, options?: PostgresStoreOptions<Cart>, workerOptions?: object) {
  const { pool } = await database(context);
  return { pool, carts: await startCarts(pool, options, workerOptions) };
}

type Carts = Awaited<ReturnType<typeof startCarts>>;
const reasonsOf = ({ errors }: Carts) => errors.map(({ data }) => data['reason']);
const metricOf = (carts: Carts, name: string) =>
  carts
    .ownerOf('k')
    .metrics()
    .find((each) => each.name === `evenkeel_worker_${name}`)?.value;
const alarmsCheck = async ({ cluster }: Carts) =>
  (await cluster.admin.call('cluster.health')).checks.find(({ name }) => name === 'alarms');
const setAlarms = (pool: pg.Pool, keys: string[], at = 'now()') =>
  pool.query(
    `INSERT INTO evenkeel_documents (resource, key, data, alarm_at) SELECT 'carts', unnest($1::text[]), '{"items":[]}', ${at}`,
    [keys],
  );

function poolWith(pool: pg.Pool, options: pg.PoolConfig) {
  const other = new pg.Pool({ ...pool.options, ...options }).on('error', () => {});
  onTestFinished(() => other.end());
  return other;
}

describe('an edit that hangs', () => {
  it('is reported with its key, its signal aborts, callers do not wait for ever, and its late result counts', async (context) => {
    const { carts } = await start(context, { editMs: 100, waitMs: 300 });
    const [began, mayEnd] = [gate(), gate()];
    const slow = carts.change(
      'k',
      (cart, { signal }) => (began.open(), mayEnd.opened.then(() => cart.items.push(signal.aborted))),
    );
    await began.opened;
    await expect(carts.add('k', 'behind')).rejects.toMatchObject({
      code: 'overloaded',
      data: { reason: 'key_busy' },
    });
    expect(carts.errors).toMatchObject([
      { code: 'deadline_exceeded', data: { reason: 'slow_edit', key: 'k' } },
    ]);
    mayEnd.open();
    await slow;
    expect({ stored: await carts.stored(), slow: metricOf(carts, 'slow_edits_total') }).toEqual({
      stored: { k: [true] },
      slow: 1,
    });
  });

  it('in a hand-over lets the changes behind it be refused before their requests are cut off', async (context) => {
    const { carts } = await start(context, {}, { handOverMs: 2_000, moveWaitMs: 0 });
    await carts.join('w2');
    const [owner, began] = [carts.ownerOf('k'), gate()];
    let signal: AbortSignal | undefined;
    void carts.change('k', (_, change) => new Promise(() => ((signal = change.signal), began.open())));
    await began.opened;
    const refused = owner.run('carts', 'k', (shard) =>
      shard.state.change('k', () => {}).catch(({ code }) => ({ code, isCutOff: shard.signal.aborted })),
    );
    await carts.cluster.move('carts', 'k', owner.id === 'w1' ? 'w2' : 'w1');
    expect({ ...(await refused), isAborted: signal?.aborted }).toEqual({
      code: 'unavailable',
      isCutOff: false,
      isAborted: true,
    });
  });

  it('in onAlarm gives its slot up, and fails health once it is overdue', async (context) => {
    const onAlarm = (cart: Cart, { key }: { key: string }) =>
      key === 'k' ? cart.items.push('rung') : new Promise(() => {});
    const { carts, pool } = await start(context, { editMs: 200, onAlarm });
    await setAlarms(
      pool,
      range(5).map((n) => `mute${n}`),
      "now() - interval '2 minutes'",
    );
    await setAlarms(pool, ['k']);
    await until('the sound alarm', async () => (await carts.stored())['k'].length === 1);
    expect(await until('health', () => alarmsCheck(carts))).toMatchObject({
      ok: false,
      detail: expect.stringMatching(/the alarm of the key #[0-9a-f]{8} of carts is 2 m .*overdue on w1/),
    });
    expect(metricOf(carts, 'alarm_delay_seconds')).toBeGreaterThan(119);
  });
});

describe('an alarm', () => {
  it('is not early for a worker whose clock is behind that of the database', async (context) => {
    const clock = { ...createSystemClock(), wallNow: () => Date.now() - 3_000 };
    const { carts } = await start(context, {
      clock,
      onAlarm: (cart, { due }) => cart.items.push(clock.wallNow() >= Number(due?.at)),
    });
    await carts.change('k', (_, change) => change.setAlarm(clock.wallNow() + 1_500));
    await until('the alarm', async () => (await carts.read('k'))?.items.length === 1);
    expect(await carts.stored()).toEqual({ k: [true] });
  });

  it('knows its time and its tries, and shows in health and metrics until it gives up', async (context) => {
    const tries: unknown[] = [];
    let givesUp = false;
    const { carts } = await start(context, {
      onAlarm(_cart, { due }) {
        tries.push(due);
        if (!givesUp) throw new Error('no mail server');
      },
    });
    const at = new Date();
    expect(await carts.change('k', (_, change) => (change.setAlarm(at), change.due))).toBeNull();
    const check = await until('health', () => alarmsCheck(carts));
    expect(check).toMatchObject({
      ok: true,
      detail: expect.stringContaining('#8254c329 of carts: no mail server'),
    });
    expect(metricOf(carts, 'alarms_failing')).toBe(1);
    givesUp = true;
    await until('the end', async () => (await alarmsCheck(carts)) === undefined, 100_000);
    expect(tries).toEqual(range(Math.max(2, tries.length)).map((n) => ({ at, tries: n + 1 })));
  });

  it('backs off while the database takes no writes, says so once, and fires afterwards', async (context) => {
    const { carts, pool } = await start(context, { onAlarm: (cart) => cart.items.push('rung') });
    const triedAtMs: number[] = [];
    carts.intercept = (sql, send) =>
      sql.startsWith('UPDATE') && triedAtMs.push(performance.now()) <= 6
        ? Promise.reject(new Error('read-only'))
        : send();
    await setAlarms(pool, range(20).map(String));
    await until('the alarms', async () => Object.values(await carts.stored()).flat().length === 20, 100_000);
    expect(triedAtMs[5]! - triedAtMs[0]!).toBeGreaterThan(900);
    expect(reasonsOf(carts)).toEqual(['alarm_failed']);
  });

  it('whose row the database refuses keeps no other alarm waiting', async (context) => {
    const { carts, pool } = await start(context);
    await setAlarms(pool, range(1_000).map(String), "now() - interval '1 hour'");
    await pool.query(`ALTER TABLE evenkeel_documents ADD CHECK (key = 'k') NOT VALID`);
    await setAlarms(pool, ['k']);
    await startCarts(pool, { onAlarm: (cart) => cart.items.push('rung') });
    await until('the sound alarm', async () => (await carts.stored())['k'].length === 1, 100_000);
  });
});

describe('memory', () => {
  it('is trusted for trustMs, however often the key is read', async (context) => {
    const { carts, pool } = await start(context, { trustMs: 300 });
    await carts.add('k', 'tea');
    await pool.query(`UPDATE evenkeel_documents SET data = '{"items":["restored"]}'`);
    await until('the restored document', async () => (await carts.read('k'))?.items[0] === 'restored');
  });

  it('is confirmed ahead of time for a key in use, so that its reads outlast a short outage', async (context) => {
    let skippedMs = 0;
    const clock = { ...createSystemClock(), now: () => performance.now() + skippedMs };
    const { carts, pool } = await start(context, { clock, trustMs: 2e6, idleMs: 1e7 });
    await carts.add('k', 'tea');
    await pool.query(`UPDATE evenkeel_documents SET data = '{"items":["confirmed"]}'`);
    skippedMs = 1e6;
    await until('the second read', async () => (await carts.read('k'))?.items[0] === 'confirmed');
    let tries = 0;
    carts.intercept = () => (tries++, Promise.reject(new Error('down')));
    skippedMs = 2.5e6;
    for (const _ of range(20))
      expect(await sleep(1).then(() => carts.read('k'))).toEqual({ items: ['confirmed'] });
    expect(tries).toBe(1);
    skippedMs = 3e6;
    await expect(carts.read('k')).rejects.toThrow('down');
  });

  it('is checked anew for an edit that throws, although an older load is still on its way', async (context) => {
    let skippedMs = 0;
    const clock = { ...createSystemClock(), now: () => performance.now() + skippedMs };
    const { carts, pool } = await start(context, { clock, trustMs: 2e6, idleMs: 1e7 });
    await carts.change('k', () => {});
    const [loaded, mayArrive] = [gate(), gate()];
    carts.intercept = (_, send) => {
      carts.intercept = (__, next) => next();
      return send().then((result) => (loaded.open(), mayArrive.opened.then(() => result)));
    };
    skippedMs = 1e6;
    await Promise.all([carts.read('k'), loaded.opened]);
    await pool.query(`UPDATE evenkeel_documents SET version = DEFAULT, data = '{"items":["gift"]}'`);
    const taken = carts.change('k', (cart) => {
      setImmediate(mayArrive.open);
      if (cart.items.length === 0) throw new Error('empty');
      return cart.items.pop();
    });
    expect(await taken).toBe('gift');
  });

  it('keeps the newest documents that fit into maxBytes', async (context) => {
    const { carts } = await start(context, { maxBytes: 50_000 });
    for (const key of ['a', 'b', 'c']) await carts.add(key, 'x'.repeat(10_000));
    await carts.add('huge', 'x'.repeat(30_000));
    const selected: unknown[] = [];
    carts.intercept = (_, send, key) => (selected.push(key), send());
    for (const key of ['huge', 'c', 'b', 'a']) expect((await carts.read(key))?.items).toHaveLength(1);
    expect(selected).toEqual(['huge', 'a']);
  });
});

describe('the database', () => {
  it('keeps the tables of two schemas apart', async (context) => {
    const { carts, pool } = await start(context);
    const staging = await startCarts(pool, {
      schema: 'Staging-1',
      onAlarm: (cart) => cart.items.push('rung'),
    });
    await carts.add('k', 'production');
    await staging.change('k', (_, change) => change.setAlarm(0));
    await until('the alarm', async () => (await staging.read('k'))?.items.join() === 'rung');
    expect({ stored: await carts.stored(), errors: [...staging.errors, ...staging.warnings] }).toEqual({
      stored: { k: ['production'] },
      errors: [],
    });
    await expect(createTables(pool, { schema: 'a"; --' })).rejects.toMatchObject({
      code: 'invalid_argument',
    });
    await expect(postgresStore(pool, { schema: 'other' }).check()).rejects.toThrow('call createTables');
  });

  it.for([
    { settings: { query_timeout: 10_000 }, reasons: ['no_statement_timeout'] },
    { settings: { query_timeout: 10_000, statement_timeout: 8_000 }, reasons: [] },
  ])('is used under %j, with one warning of a risk', async ({ settings, reasons }, context) => {
    const { pool } = await database(context);
    await createTables(pool);
    const told: unknown[] = [];
    const { check } = postgresStore(poolWith(pool, settings), {
      onError: (error) => told.push(error),
      onWarning: ({ data }) => told.push(data['reason']),
    });
    await check();
    await check();
    expect(told).toEqual(reasons);
  });

  it.for(['repeatable\\ read', 'serializable'])(
    'may default to the isolation level %s',
    async (level, context) => {
      const { pool } = await database(context);
      const strict = poolWith(pool, { options: `-c default_transaction_isolation=${level}` });
      await Promise.all(range(4).map(() => createTables(strict)));
      const carts = await startCarts(strict);
      await Promise.all(range(300).map((n) => carts.add(`k${n % 100}`, n)));
      const other = await pool.connect();
      await other.query(`BEGIN; UPDATE evenkeel_documents SET version = DEFAULT WHERE key = 'k0'`);
      const adding = carts.add('k0', 'late');
      await until(
        'the wait',
        async () => (await pool.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount,
      );
      await other.query('COMMIT').finally(() => other.release());
      expect(await adding).toBe(4);
      expect(Object.values(await carts.stored()).flat()).toHaveLength(301);
    },
  );

  it('can be reached through the driver postgres', async (context) => {
    const { pool } = await database(context);
    const { host, port, user, database: name } = pool.options;
    const sql = postgres({ host, port, user, database: name, onnotice() {} });
    onTestFinished(() => sql.end());
    const wrapped = {
      query: async (text: string, values = []) => ({ rows: await sql.unsafe(text, values) }),
    };
    const carts = await startCarts(wrapped, { onAlarm: (cart) => cart.items.push('rung') });
    for (const item of ['inserted', 'shared'])
      await Promise.all(['a', 'b'].map((key) => carts.add(key, item)));
    await carts.change('a', (_, change) => change.setAlarm(0));
    await until('the alarm', async () => (await carts.read('a'))?.items.length === 3);
    expect((await pool.query('SELECT data FROM evenkeel_documents ORDER BY key')).rows).toEqual([
      { data: { items: ['inserted', 'shared', 'rung'] } },
      { data: { items: ['inserted', 'shared'] } },
    ]);
    expect([...carts.errors, ...carts.warnings]).toEqual([]);
  });
});

it('an alarm that was refused behind slow edits of its key fires after them', async (context) => {
  const onAlarm = (cart: Cart) => void cart.items.push('alarm');
  const { carts } = await start(context, { onAlarm, waitMs: 1_500, editMs: 1_500 });
  await carts.change('k', (_, change) => change.setAlarm(Date.now() + 100));
  await Promise.allSettled([800, 2_500].map((ms) => carts.change('k', () => sleep(ms))));
  await until('the alarm to fire', () => metricOf(carts, 'alarms_total') === 1);
});

it('a trigger with a code of its own fails only the change at fault', async (context) => {
  const { pool, carts } = await start(context);
  const keys = ['a', 'b', 'c'];
  for (const key of keys) await carts.add(key, 'first');
  await pool.query(`
    CREATE FUNCTION judge() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      IF new.key = 'a' THEN RAISE 'bad document' USING ERRCODE = 'U0001'; END IF;
      RETURN new;
    END $$;
    CREATE TRIGGER judge BEFORE UPDATE ON evenkeel_documents FOR EACH ROW EXECUTE FUNCTION judge()`);
  const outcomes = await Promise.allSettled(keys.map((key) => carts.add(key, 'second')));
  expect(outcomes.map(({ status }) => status)).toEqual(['rejected', 'fulfilled', 'fulfilled']);
});
