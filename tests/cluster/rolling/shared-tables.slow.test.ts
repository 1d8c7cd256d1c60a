// During a deploy, the stores of two releases use the same tables.
import type pg from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import * as client from '../../../src/client/index.ts';
import * as postgres from '../../../src/client/postgres/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { until } from '../../support/processes/cluster.ts';
import { callsFunction, usePostgres, type Cart } from '../../support/worlds/postgres-service.ts';
import { earlier, PREVIOUS } from './upgrade.ts';

const release = earlier(PREVIOUS);
const database = usePostgres();
const KEYS = Array.from({ length: 12 }, (_, n) => `k${n}`);
const LATER = new Date('2100-01-01T00:00:00.123Z');

async function startCluster() {
  const cluster = await startTestCluster({ leaseMs: 30_000, timeoutMs: 100_000 });
  onTestFinished(() => cluster.close());
  return cluster;
}

/** Starts a worker with the SDK and the store of one release. */
async function join(age: 'old' | 'new', pool: postgres.Pool, endpoints: readonly string[]) {
  const sdk = age === 'new' ? client : await release.import<typeof client>('src/client/index.js');
  const store =
    age === 'new' ? postgres : await release.import<typeof postgres>('src/client/postgres/index.js');
  await store.createTables(pool);
  const worker = await sdk.joinCluster({
    ...{ id: age, address: age, endpoints, resources: { carts: { shards: 4 } }, onError: () => {} },
    ...store.postgresStore<Cart>(pool, {
      empty: () => ({ items: [] }),
      onAlarm: (cart) => cart.items.push('rung'),
    }),
  });
  onTestFinished(() => worker.close({ timeoutMs: 0 }));
  const change = <T>(key: string, edit: postgres.Edit<Cart, T>) =>
    worker.run('carts', key, ({ state }) => state.change(key, edit));
  return { worker, change };
}

async function stored(pool: pg.Pool): Promise<Record<string, unknown[]>> {
  const { rows } = await pool.query('SELECT key, data FROM evenkeel_documents');
  return Object.fromEntries(rows.map(({ key, data }) => [key, data.items]));
}

const forAllKeys = (items: unknown[]) => Object.fromEntries(KEYS.map((key) => [key, items]));
const untilRung = (pool: pg.Pool) =>
  until(
    'the alarms',
    async () =>
      (await pool.query('SELECT FROM evenkeel_documents WHERE alarm_at IS NOT NULL')).rowCount === 0,
  );

describe.skipIf(release.isMissing)(`the stores of ${release.title} and of this release`, () => {
  // Each worker has a cluster of its own, so both own every key, and each always has an outdated row in memory.
  it.for([
    ['old', 'new'],
    ['new', 'old'],
  ] as const)('keep the documents and alarms of each other in turn (%s, %s)', async (ages, context) => {
    const { pool } = await database(context);
    const callers = new Set<string>();
    const poolOf = (age: string): postgres.Pool => ({
      query(sql, values) {
        if (values !== undefined && callsFunction(sql)) callers.add(age);
        return pool.query(sql, values);
      },
    });
    const first = await join(ages[0], poolOf(ages[0]), (await startCluster()).endpoints);
    const second = await join(ages[1], poolOf(ages[1]), (await startCluster()).endpoints);
    await until('the shards', async () =>
      [first, second].every(({ worker }) => worker.shards().length === 4),
    );
    const onAllKeys = <T>({ change }: typeof first, edit: postgres.Edit<Cart, T>) =>
      Promise.all(KEYS.map((key) => change(key, edit)));

    const items: number[] = [];
    for (const writer of [first, second, first, second]) {
      const added = [0, 1, 2].map((n) => items.length + n);
      await Promise.all(added.map((item) => onAllKeys(writer, (cart) => cart.items.push(item))));
      items.push(...added);
    }
    // Each release calls the function for shared updates, whichever has created the tables.
    expect(callers).toEqual(new Set(ages));
    await onAllKeys(first, (_, change) => change.setAlarm(LATER));
    expect(await onAllKeys(second, (_, change) => change.alarm)).toEqual(KEYS.map(() => LATER));
    await onAllKeys(second, (_, change) => change.setAlarm(0));
    await untilRung(pool);
    expect(await stored(pool)).toEqual(forAllKeys([...items, 'rung']));

    await onAllKeys(first, (_, change) => change.delete());
    await onAllKeys(second, (cart) => cart.items.push('again'));
    expect(await stored(pool)).toEqual(forAllKeys(['again']));
  });

  it('lose no change and no alarm in a deploy under load that is rolled back', async (context) => {
    const { pool } = await database(context);
    const cluster = await startCluster();
    const running = [await join('old', pool, cluster.endpoints)];
    const acknowledged = Object.fromEntries(KEYS.map((key) => [key, [] as unknown[]]));
    const load = { isOn: true, items: 0 };
    const addUntilEnd = async (key: string) => {
      while (load.isOn) {
        const item = load.items++;
        const owner = running.find(({ worker }) => worker.owns('carts', key) !== null);
        await owner
          ?.change(key, (cart) => cart.items.push(item))
          .then(
            () => acknowledged[key]!.push(item),
            (error) => expect(error.code).toBe('unavailable'),
          );
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    };
    const callers = Promise.all([...KEYS, ...KEYS].map(addUntilEnd));
    const untilServed = async () => {
      await cluster.settled();
      const from = load.items;
      await until('a change of each key', async () =>
        KEYS.every((key) => Number(acknowledged[key]!.at(-1)) >= from),
      );
    };

    for (const age of ['new', 'old'] as const) {
      await untilServed();
      const leaving = running[0]!;
      await Promise.all(KEYS.map((key) => leaving.change(key, (_, change) => change.setAlarm(LATER))));
      running.push(await join(age, pool, cluster.endpoints));
      await untilServed();
      await leaving.worker.close();
      running.shift();
      await untilServed();
      const bringForward: postgres.Edit<Cart, unknown> = (_, change) => [change.alarm, change.setAlarm(0)][0];
      expect(await Promise.all(KEYS.map((key) => running[0]!.change(key, bringForward)))).toEqual(
        KEYS.map(() => LATER),
      );
      await untilRung(pool);
    }
    load.isOn = false;
    await callers;
    const found = await stored(pool);
    const sorted = (items: unknown[]) => items.map(String).sort();
    for (const key of KEYS)
      expect(sorted(found[key]!)).toEqual(sorted([...acknowledged[key]!, 'rung', 'rung']));
  });
});
