import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { describe, expect, it, onTestFinished, type TestContext } from 'vitest';
import {
  createTables,
  postgresStore,
  TABLES_SQL,
  type PostgresStoreOptions,
} from '../../../src/client/postgres/index.ts';
import { until } from '../../support/processes/cluster.ts';
import { needs } from '../../support/processes/installed.ts';
import { startPgBouncer } from '../../support/processes/postgres.ts';
import { gate, startCarts, usePostgres, type Cart } from '../../support/worlds/postgres-service.ts';

const database = usePostgres();
const range = (count: number) => [...Array(count).keys()];
const textOf = (path: string) => readFileSync(new URL(path, import.meta.url), 'utf8');

async function start(context: TestContext, options?: PostgresStoreOptions<Cart>) {
  const { pool } = await database(context);
  return { pool, carts: await startCarts(pool, options) };
}

describe('changes', () => {
  it('of one key run in order, also if they are async, and without group commit each takes one statement', async (context) => {
    const { carts } = await start(context, { groupCommit: false });
    await carts.add('k', 'first');
    let statements = 0;
    carts.intercept = (_, send) => (statements++, send());
    await Promise.all(
      range(30).map((n) => carts.change('k', (cart) => sleep(n % 3).then(() => cart.items.push(n)))),
    );
    expect(await carts.read('k')).toEqual({ items: ['first', ...range(30)] });
    expect({ statements, stored: await carts.stored() }).toEqual({
      statements: 30,
      stored: { k: ['first', ...range(30)] },
    });
  });

  it('leave no trace if the edit throws, is not JSON, or is made outside a change', async (context) => {
    const shared = { items: [] };
    const { carts } = await start(context, { empty: () => shared });
    const refused = carts.change('k', (cart) => {
      cart.items.push('refused');
      throw new Error('out of stock');
    });
    await expect(refused).rejects.toThrow('out of stock');
    await expect(carts.add('k', 1n)).rejects.toThrow('BigInt');
    (await carts.change('k', (cart) => (cart.items.push('tea'), cart))).items.push('afterwards');
    (await carts.read('k'))!.items.push('in a read');
    await carts.add('k', 'jam');
    await carts.add('other', 'milk');
    expect(await carts.stored()).toEqual({ k: ['tea', 'jam'], other: ['milk'] });
  });

  it('are not read before they are stored', async (context) => {
    const { carts } = await start(context);
    await carts.add('k', 'tea');
    const [sent, mayLand] = [gate(), gate()];
    carts.intercept = (_, send) => (sent.open(), mayLand.opened.then(send));
    const adding = carts.add('k', 'jam');
    await sent.opened;
    expect(await carts.read('k')).toEqual({ items: ['tea'] });
    mayLand.open();
    await adding;
  });

  it('show what the database has after a write of unknown outcome', async (context) => {
    const { carts } = await start(context);
    await carts.add('k', 'tea');
    const land = carts.loseNextWrite();
    await expect(carts.add('k', 'jam')).rejects.toThrow('timeout');
    await land();
    expect(await carts.read('k')).toEqual({ items: ['tea', 'jam'] });
  });

  it('work in an ordered run, and refuse to wait for themselves', async (context) => {
    const { carts } = await start(context);
    const nested = carts
      .ownerOf('k')
      .run(
        'carts',
        'k',
        ({ state }) => state.change('k', async () => (await state.read('k'), state.change('k', () => {}))),
        { ordered: true },
      );
    await expect(nested).rejects.toMatchObject({ code: 'invalid_argument', data: { reason: 'own_turn' } });
    expect(await carts.add('k', 'tea')).toBe(1);
  });

  it('hold a hand-over up, also outside a request, and are refused after it', async (context) => {
    const { carts } = await start(context);
    await carts.join('w2');
    const [state, owner, mayEnd] = [await carts.stateOf('k'), carts.ownerOf('k'), gate()];
    const adding = state.change('k', (cart) => mayEnd.opened.then(() => cart.items.push('before')));
    const moving = carts.cluster.move('carts', 'k', owner.id === 'w1' ? 'w2' : 'w1');
    await until('the hand-over to begin', () => owner.owns('carts', 'k') === null);
    const during = state.change('k', (cart) => cart.items.push('during'));
    mayEnd.open();
    await Promise.all([adding, during, moving]);
    await expect(state.change('k', () => {})).rejects.toMatchObject({ code: 'unavailable' });
    await expect(state.read('k')).rejects.toMatchObject({ code: 'unavailable' });
    expect(await carts.read('k')).toEqual({ items: ['before', 'during'] });
  });

  it('that wait behind an edit that hangs are refused once the shard is lost', async (context) => {
    const { carts } = await start(context);
    const state = await carts.stateOf('k');
    void state.change('k', () => new Promise(() => {})).catch(() => {});
    const waiting = state.change('k', () => {}).catch((error) => error.code);
    carts.cluster.kill('w1');
    expect(await waiting).toBe('unavailable');
  });

  it('are not acknowledged by a worker that has lost the shard during the write', async (context) => {
    const { carts } = await start(context);
    await carts.add('k', 'tea');
    const state = await carts.stateOf('k');
    carts.intercept = (_, send) => (carts.cluster.kill('w1'), send());
    await expect(state.change('k', (cart) => cart.items.push('jam'))).rejects.toMatchObject({
      code: 'outcome_unknown',
    });
  });
});

describe.for(['the same owner', 'the next owner'])('a late write undoes nothing of %s', (who) => {
  it.for([
    { before: ['tea'], later: 'add', stored: { k: ['tea', 'later'] } },
    { before: ['tea'], later: 'delete', stored: {} },
    { before: ['tea'], later: 'delete, add', stored: { k: ['later'] } },
    { before: [], later: 'add', stored: { k: ['later'] } },
    { before: [], later: 'add, delete', stored: {} },
    { before: [], later: 'delete', stored: {} },
  ])('%j', async ({ before, later, stored }, context) => {
    const { carts } = await start(context);
    for (const item of before) await carts.add('k', item);
    const land = carts.loseNextWrite();
    await expect(carts.add('k', 'late')).rejects.toThrow('timeout');
    if (who === 'the next owner') {
      await carts.join('w2');
      await carts.cluster.move('carts', 'k', 'w2');
    }
    for (const step of later.split(', '))
      await (step === 'add' ? carts.add('k', 'later') : carts.delete('k'));
    await land();
    expect(await carts.stored()).toEqual(stored);
  });
});

describe('rows', () => {
  it('can be deleted and changed, also by another program', async (context) => {
    const { carts, pool } = await start(context);
    await carts.add('k', 'tea');
    expect([await carts.delete('k'), await carts.delete('k'), await carts.read('k')]).toEqual([
      true,
      false,
      undefined,
    ]);
    await carts.add('k', 'jam');
    await pool.query('DELETE FROM evenkeel_documents; DELETE FROM evenkeel_fences');
    await carts.add('k', 'milk');
    expect(await carts.stored()).toEqual({ k: ['milk'] });
    await pool.query(`UPDATE evenkeel_documents SET version = DEFAULT, data = '{"items":["gift"]}'`);
    await carts.ownerOf('k').run('carts', 'k', ({ reload }) => reload());
    expect(await carts.read('k')).toEqual({ items: ['gift'] });
  });

  it('that another program has deleted do not keep an edit refusing', async (context) => {
    const { carts, pool } = await start(context);
    const open = () =>
      carts.change('k', (_, { isNew }) => {
        if (!isNew) throw new Error('exists already');
      });
    await open();
    await expect(open()).rejects.toThrow('exists already');
    await pool.query('DELETE FROM evenkeel_documents');
    await open();
    expect(await carts.stored()).toEqual({ k: [] });
  });

  it('are not made by reads, and not shared between resources', async (context) => {
    const { carts, pool } = await start(context);
    await Promise.all(range(50).map((n) => carts.read(`unknown-${n}`)));
    await carts.add('42', 'tea');
    await carts
      .ownerOf('42', 'profiles')
      .run('profiles', '42', ({ state }) =>
        state.change('42', (_, change) => change.replace({ items: ['ann'] })),
      );
    expect((await pool.query('SELECT resource, key, data FROM evenkeel_documents ORDER BY 1')).rows).toEqual([
      { resource: 'carts', key: '42', data: { items: ['tea'] } },
      { resource: 'profiles', key: '42', data: { items: ['ann'] } },
    ]);
  });

  it('take odd keys and texts, or say why not', async (context) => {
    const { carts, pool } = await start(context, { idleMs: 1 });
    const noise = range(666)
      .map((n) => String.fromCodePoint(0x4e00 + ((n * 7_919) % 20_000)))
      .join('');
    const keys = ['', `'"; DROP TABLE x; --\\`, 'ä😀\n', 'NULL', noise];
    const insert = `INSERT INTO evenkeel_documents (resource, key, data) VALUES ('carts', $1, $2)`;
    for (const key of keys) {
      await expect(carts.add(key, '\0\ud800')).rejects.toMatchObject({ data: { reason: 'bad_value' } });
      await carts.add(key, 'tea');
      await carts.delete(key);
      await pool.query(insert, [key, { items: ['\0\ud800'] }]);
      await carts.change(key, () => {});
    }
    await sleep(50);
    for (const key of keys) expect(await carts.read(key)).toEqual({ items: ['\0\ud800'] });
    expect(Object.keys(await carts.stored()).sort()).toEqual(keys.sort());
    for (const key of ['a\0b', '\ud800', 'x'.repeat(4_000)])
      await expect(carts.add(key, 1)).rejects.toMatchObject({
        code: 'invalid_argument',
        data: { reason: 'bad_key' },
      });
  });
});

describe('an alarm', () => {
  const ring: PostgresStoreOptions<Cart> = { onAlarm: (cart) => cart.items.push('rung') };
  const alarmsIn = async (pool: pg.Pool) =>
    (await pool.query('SELECT key FROM evenkeel_documents WHERE alarm_at IS NOT NULL ORDER BY 1')).rows.map(
      ({ key }) => key,
    );

  it('is set, replaced and cancelled with its change, and fires once, also after a failover', async (context) => {
    const { carts, pool } = await start(context, ring);
    await carts.join('w2');
    const tomorrow = new Date(Date.now() + 86_400_000);
    for (const key of ['tomorrow', 'replaced', 'cancelled', 'deleted'])
      await carts.change(key, (_, change) => change.setAlarm(tomorrow));
    await expect(
      carts.change('tomorrow', (_, change) => (change.setAlarm(0), Promise.reject(new Error('no')))),
    ).rejects.toThrow('no');
    expect(await carts.change('tomorrow', (_, change) => change.alarm)).toEqual(tomorrow);
    await carts.change('cancelled', (_, change) => change.setAlarm(null));
    await carts.delete('deleted');
    await carts.change('replaced', (_, change) => change.setAlarm(Date.now() + 1_000));
    carts.cluster.kill(carts.ownerOf('replaced').id);
    await until('the alarm', async () => (await alarmsIn(pool)).length === 1, 100_000);
    expect(await carts.stored()).toEqual({ tomorrow: [], replaced: ['rung'], cancelled: [] });
  });

  it('does not fire if a change ahead of it in the queue cancels it', async (context) => {
    const { carts } = await start(context, ring);
    const setting = carts.change('k', (_, change) => change.setAlarm(0));
    const cancelling = carts.change('k', (_, change) => sleep(1_500).then(() => change.setAlarm(null)));
    await Promise.all([setting, cancelling]);
    await carts.add('k', 'after');
    expect(await carts.stored()).toEqual({ k: ['after'] });
  });

  it('that fails backs off, leaves no trace, and survives an onError that fails too', async (context) => {
    const timesMs: number[] = [];
    const { carts, pool } = await start(context, {
      onAlarm(cart) {
        cart.items.push('rung');
        if (timesMs.push(Date.now()) < 3) throw new Error('no mail server');
      },
      // oxlint-disable-next-line typescript/no-misused-promises -- A program in JavaScript may pass an async function.
      onError: () => Promise.reject(new Error('no logger')),
    });
    await carts.change('k', (_, change) => change.setAlarm(0));
    await until('the third try', async () => (await alarmsIn(pool)).length === 0, 100_000);
    expect(await carts.stored()).toEqual({ k: ['rung'] });
    expect(timesMs[2]! - timesMs[0]!).toBeGreaterThan(2_000);
  });

  it('is refused without onAlarm, or for a time that is none', async (context) => {
    const { carts, pool } = await start(context);
    await expect(carts.change('k', (_, change) => change.setAlarm(0))).rejects.toThrow('option onAlarm');
    const ringing = await startCarts(pool, ring);
    for (const time of [undefined, NaN, '2030-01-01', new Date(NaN), 1e17])
      await expect(ringing.change('k', (_, change) => change.setAlarm(time))).rejects.toThrow(
        'must be a Date',
      );
  });

  it('in a backlog runs five at a time, beside one that hangs, while callers are served', async (context) => {
    const seen = { running: 0, most: 0, rung: 0 };
    const { carts, pool } = await start(context, {
      async onAlarm(cart, { key }) {
        seen.most = Math.max(seen.most, ++seen.running);
        await (key === 'due-1' ? new Promise(() => {}) : sleep(2));
        [seen.running, seen.rung] = [seen.running - 1, seen.rung + 1];
        cart.items.push('rung');
      },
    });
    await pool.query(`INSERT INTO evenkeel_documents (resource, key, data, alarm_at)
      SELECT 'carts', 'due-' || n, '{"items":[]}', '2020-01-01' FROM generate_series(1, 1200) n`);
    await until('the first alarm', () => seen.rung > 0);
    await carts.add('caller', 'tea');
    expect(seen.rung).toBeLessThan(600);
    await until('the backlog', async () => (await alarmsIn(pool)).length === 1, 300_000);
    expect(seen).toEqual({ running: 1, most: 5, rung: 1_199 });
  });

  it('is found without reading those that are not due', async (context) => {
    const { pool } = await database(context);
    await createTables(pool);
    await pool.query(`INSERT INTO evenkeel_documents (resource, key, data, alarm_at)
      SELECT 'carts', n, '{}', now() + n * interval '1 hour' FROM generate_series(1, 50000) n; ANALYZE`);
    let search: [string, unknown[]] | undefined;
    const query = (sql: string, values: unknown[]) => {
      if (sql.includes('ORDER BY alarm_at')) search = [sql, values];
      return pool.query(sql, values);
    };
    await startCarts({ query } as pg.Pool, ring);
    const [sql, values] = await until('a search', () => search);
    const { rows } = await pool.query(`EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) ${sql}`, values);
    const { Plan: plan } = rows[0]['QUERY PLAN'][0];
    expect(plan['Shared Hit Blocks'] + plan['Shared Read Blocks']).toBeLessThan(20);
  });
});

describe('the tables', () => {
  it('are made once by workers that start together, as the manual prints them', async (context) => {
    const { pool } = await database(context);
    const { check } = postgresStore(pool);
    await expect(check()).rejects.toThrow('call createTables');
    await Promise.all(range(8).map(() => createTables(pool)));
    await check();
    expect(textOf('../../../docs/reference/postgres.md')).toContain(TABLES_SQL);
  });

  it('of format 1 open with their documents and alarms', async (context) => {
    const { pool } = await database(context);
    await pool.query(textOf('../../fixtures/postgres/format-1.sql'));
    const carts = await startCarts(pool, { onAlarm: (cart) => cart.items.push('rung') });
    await carts.add('ann', 'jam');
    await until('the alarm', async () => (await carts.read('bob'))?.items.length === 1);
    expect(await carts.stored()).toEqual({ ann: ['tea', 'jam'], bob: ['rung'] });
  });

  it('fail the check if they have a later format, or cannot be written', async (context) => {
    const { pool } = await database(context);
    await createTables(pool);
    const readOnly = new pg.Pool({ ...pool.options, options: '-c default_transaction_read_only=on' });
    onTestFinished(() => readOnly.end());
    await expect(postgresStore(readOnly).check()).rejects.toThrow('read-only');
    await pool.query("COMMENT ON TABLE evenkeel_documents IS 'evenkeel format 2'");
    await expect(createTables(pool)).rejects.toMatchObject({ code: 'newer_format' });
  });
});

it('the store works through PgBouncer in transaction mode', async (context) => {
  needs(context, 'pgbouncer');
  const { postgres, pool: direct } = await database(context);
  const bouncer = await startPgBouncer(postgres);
  onTestFinished(bouncer.stop);
  const pool = new pg.Pool({ ...direct.options, port: bouncer.port }).on('error', () => {});
  onTestFinished(() => pool.end());
  const carts = await startCarts(pool, { onAlarm: (_, change) => change.delete() });
  await carts.join('w2');
  await Promise.all(range(200).map((n) => carts.add(`k${n % 20}`, n)));
  await Promise.all(range(19).map((n) => carts.change(`k${n}`, (_, change) => change.setAlarm(0))));
  await until('the alarms', async () => Object.keys(await carts.stored()).length === 1);
  expect(await carts.stored()).toEqual({ k19: range(10).map((n) => 20 * n + 19) });
});
