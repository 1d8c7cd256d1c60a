// The statements behind the rules that `tests/src/client/postgres/changes.test.ts` checks on a stand-in.
import { expect, it } from 'vitest';
import { until } from '../../support/processes/cluster.ts';
import { gate, startCarts, usePostgres } from '../../support/worlds/postgres-service.ts';

const database = usePostgres();
const range = (count) => [...Array(count).keys()];

it('a pool that repeats every statement doubles no insert, update, delete or alarm', async (context) => {
  const { pool } = await database(context);
  const tries = [];
  const carts = await startCarts(pool, {
    onAlarm: (cart, { due }) => (tries.push(due), cart.items.push('alarm')),
  });
  carts.intercept = (_, send) => send().then(send);
  const keys = range(8).map((n) => `k${n}`);
  for (const item of ['inserted', 'updated']) await Promise.all(keys.map((key) => carts.add(key, item)));
  expect(await carts.delete('k0')).toBe(true);
  const at = new Date();
  await carts.change('k1', (_, change) => change.setAlarm(at));
  await until('the alarm', async () => (await carts.stored()).k1.length > 2);
  expect(tries).toEqual([{ at, tries: 1 }]);
  expect(await carts.stored()).toEqual({
    ...Object.fromEntries(keys.slice(2).map((key) => [key, ['inserted', 'updated']])),
    k1: ['inserted', 'updated', 'alarm'],
  });
});

it('more locked rows than the pool has connections hold up no other key', async (context) => {
  const { pool } = await database(context);
  const carts = await startCarts(pool);
  const keys = range(14).map((n) => `k${n}`);
  for (const key of keys) await carts.add(key, 0);
  const operator = await pool.connect();
  await operator.query('BEGIN; SELECT FROM evenkeel_documents FOR UPDATE');
  const waiting = keys.map((key, n) => (n % 2 === 0 ? carts.add(key, 1) : carts.delete(key)));
  const countWaits = async () => (await pool.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount;
  await until('waits for the locks', async () => (await countWaits()) >= 2);
  expect([await carts.add('free', 0), await carts.add('free', 1), await countWaits()]).toEqual([1, 2, 2]);
  await operator.query('COMMIT').finally(() => operator.release());
  expect(await Promise.all(waiting)).toEqual(keys.map((_, n) => (n % 2 === 0 ? 2 : true)));
});

it('a large document is not part of a shared load, even if it compresses well', async (context) => {
  const { pool } = await database(context);
  const carts = await startCarts(pool);
  const insert = `INSERT INTO evenkeel_documents (resource, key, data) SELECT 'carts', n, $1 FROM generate_series(0, 9) n`;
  await pool.query(insert, [{ items: ['x'.repeat(50_000)] }]);
  const counts = [];
  carts.intercept = (_, send) => send().then((result) => (counts.push(result.rows.length), result));
  expect(await Promise.all(range(10).map(async (n) => (await carts.read(String(n))).items.length))).toEqual(
    Array(10).fill(1),
  );
  expect(Math.max(...counts)).toBe(1);
});

it('an alarm that is set for yesterday has not waited for a day', async (context) => {
  const { pool } = await database(context);
  const [rings, mayEnd] = [range(2).map(gate), gate()];
  const carts = await startCarts(pool, {
    onAlarm: (_, { key }) => (rings[key].open(), key === '1' && mayEnd.opened),
  });
  for (const key of ['0', '1']) {
    await carts.change(key, (_, change) => change.setAlarm(Date.now() - 86_400_000));
    await rings[key].opened;
  }
  const delay = carts
    .ownerOf('1')
    .metrics()
    .find(({ name }) => name.endsWith('alarm_delay_seconds'));
  mayEnd.open();
  expect(delay.value).toBeLessThan(3_600);
});

it('changes behind a write that hangs are refused as not stored when their shard leaves', async (context) => {
  const { pool } = await database(context);
  const carts = await startCarts(pool, {}, { handOverMs: 500 });
  await carts.add('k', 'first');
  const [state, sent, mayLand] = [await carts.stateOf('k'), gate(), gate()];
  carts.intercept = (_, send) => (sent.open(), mayLand.opened.then(send));
  const add = (item) => state.change('k', (cart) => cart.items.push(item)).catch(({ code }) => code);
  const inFlight = add('sent');
  await sent.opened;
  const unsent = range(5).map(add);
  const closed = carts.ownerOf('k').close();
  expect(await Promise.all(unsent)).toEqual(Array(5).fill('unavailable'));
  mayLand.open();
  await Promise.all([inFlight, closed]);
  expect(await carts.stored()).toEqual({ k: ['first', 'sent'] });
});
