import { setTimeout as sleep } from 'node:timers/promises';
import { PGlite } from '@electric-sql/pglite';
// The example imports the built package. Its `stateByKey` finds its worker only if the cluster comes from there too.
import { startTestCluster, type TestCluster } from 'evenkeel/testing';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { createTables, startCounters, type Database } from '../../examples/fenced-counter.ts';
import { Latch } from '../support/fakes/scripted-net.ts';

let postgres: PGlite;
let cluster: TestCluster;

beforeAll(async () => {
  postgres = new PGlite();
  await createTables(postgres);
}, 300_000);
afterAll(() => postgres.close());
beforeEach(() => postgres.exec('TRUNCATE counters'));
afterEach(() => cluster.close());

/** The node, the workers and PostgreSQL share one thread, so on a busy machine a join can outlast its default limit of 10 s. */
const join: TestCluster['join'] = (options) => cluster.join({ ...options, timeoutMs: 60_000 });

/** PostgreSQL behind a network on which the writes of counts wait for something. */
const withSlowWrites = (wait: () => Promise<unknown>): Database => ({
  async query(sql, values) {
    if (sql.startsWith('UPDATE')) await wait();
    return postgres.query(sql, values);
  },
});

it('the fenced counter gives out no number twice through ten hand-overs with slow writes', async () => {
  cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 60_000 });
  const database = withSlowWrites(() => sleep(60));
  const services = {
    w1: await startCounters('w1', database, join),
    w2: await startCounters('w2', database, join),
  };
  const router = await cluster.router();
  const numbers: number[] = [];
  const running = new AbortController();
  const clients = [0, 20, 40].map(async (delayMs) => {
    await sleep(delayMs);
    while (!running.signal.aborted)
      numbers.push(
        await router.send('numbers', 'a', ({ leader }) => services[leader as 'w1' | 'w2'].next('a')),
      );
  });
  for (let moves = 0; moves < 10; moves++) {
    await cluster.move('numbers', 'a', moves % 2 === 0 ? 'w1' : 'w2');
    for (const before = numbers.length; numbers.length < before + 4;) await sleep(10);
  }
  running.abort();
  await Promise.all(clients);
  expect(new Set(numbers).size).toBe(numbers.length);
  const { rows } = await postgres.query('SELECT count FROM counters');
  expect(rows).toEqual([{ count: Math.max(...numbers) }]);
});

it('the fenced counter refuses an old write that lands between the load and the first write of the new owner', async () => {
  cluster = await startTestCluster({ leaseMs: 3_000, timeoutMs: 60_000 });
  const network = new Latch();
  const old = await startCounters(
    'w1',
    withSlowWrites(() => network.pass()),
    join,
  );
  await cluster.settled();
  expect(await old.next('a')).toBe(1);
  network.block();
  const late = old.next('a');
  await sleep(0);
  cluster.kill('w1');
  const successor = await startCounters('w2', postgres, join);
  await cluster.settled();
  await successor.worker.run('numbers', 'a', ({ state }) => state.use('a', () => {}));
  network.release();
  await expect(late).rejects.toThrow('has a new owner');
  expect(await successor.next('a')).toBe(2);
});

it('the fenced counter counts on, at higher epochs, when the number of shards changes', async () => {
  cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 60_000 });
  const keys = Array.from({ length: 30 }, (_, n) => `key-${n}`);
  let highest = 0;
  for (const [round, shards] of [4, 256, 16].entries()) {
    const { worker, next } = await startCounters(`w${shards}`, postgres, (options) =>
      join({ ...options, resources: { numbers: { shards } } as never }),
    );
    await cluster.settled();
    expect(await Promise.all(keys.map(next))).toEqual(keys.map(() => round + 1));
    const epochs = worker.shards().map(({ epoch }) => epoch);
    expect(Math.min(...epochs)).toBeGreaterThan(highest);
    highest = Math.max(...epochs);
    await worker.close();
    await cluster.admin.call('resource.delete', { name: 'numbers' });
  }
});
