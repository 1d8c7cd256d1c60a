// The programs and statements of the guides about the store on PostgreSQL, as the pages print them.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import pg from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { startTestCluster } from '../../../src/testing/index.ts';
import { needs } from '../../support/processes/installed.ts';
import { pagesText, runFromPages } from '../../support/processes/manual-program.ts';
import { postgresProgram, startPgBouncer } from '../../support/processes/postgres.ts';
import { freePorts, until } from '../../support/processes/cluster.ts';
import { startCarts, usePostgres } from '../../support/worlds/postgres-service.ts';

const PAGE = pagesText('docs/guides/stores', 'docs/guides/documents', 'docs/guides/testing', 'README');
const database = usePostgres();

const run = (file: string, args: string[], env: Record<string, string>) =>
  runFromPages(PAGE, file, args, env);

/** A way to the database on which connections can fall silent for good, as in a failover behind a proxy. */
async function startProxy(port: number) {
  const sockets = new Set<Socket>();
  const proxy = { isSilent: false, port: 0, fallSilent: () => sockets.forEach((socket) => socket.unpipe()) };
  const server = createServer((near) => {
    sockets.add(near.on('error', () => {}));
    if (proxy.isSilent) return;
    const far = connect(port, '127.0.0.1').on('error', () => {});
    sockets.add(near.pipe(far)).add(far.pipe(near));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => (server.close(), sockets.forEach((socket) => socket.destroy())));
  await once(server, 'listening');
  return Object.assign(proxy, { port: (server.address() as AddressInfo).port });
}

it('the first program gives one id one cart on any worker, and recovers from a silent failover', async (context) => {
  const { env, postgres } = await database(context);
  const [cluster, proxy, ports] = [
    await startTestCluster({ leaseMs: 10_000, timeoutMs: 100_000 }),
    await startProxy(postgres.port),
    await freePorts(2),
  ];
  onTestFinished(() => cluster.close());
  for (const port of ports)
    run('carts.mjs', [String(port)], {
      ...env,
      PGPORT: String(proxy.port),
      EVENKEEL_ENDPOINTS: cluster.endpoints,
    });
  for (const port of ports)
    await until(
      'a ready worker',
      () =>
        fetch(`http://127.0.0.1:${port}/readyz`).then(
          ({ ok }) => ok,
          () => false,
        ),
      100_000,
    );
  const add = (id: string, port = ports[0]) =>
    fetch(`http://127.0.0.1:${port}/carts/${id}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{}',
    });
  await add('a@example.org');
  expect(await (await add('a%40example.org', ports[1])).json()).toEqual({ count: 2 });

  proxy.isSilent = true;
  proxy.fallSilent();
  const during = await Promise.all(Array.from({ length: 40 }, (_, n) => add(`during-${n}`)));
  expect(during.filter(({ ok }) => ok)).toEqual([]);
  proxy.isSilent = false;
  await until('an answer', async () => (await add('a@example.org')).ok, 100_000);
});

it("the README's program adds to one cart through any process", async (context) => {
  const { env } = await database(context);
  const [cluster, ports] = [
    await startTestCluster({ leaseMs: 10_000, timeoutMs: 100_000 }),
    await freePorts(2),
  ];
  onTestFinished(() => cluster.close());
  const answers: string[] = [];
  for (const port of ports) {
    run('shop.mjs', [String(port)], { ...env, EVENKEEL_ENDPOINTS: cluster.endpoints });
    const isOpen = () =>
      fetch(`http://127.0.0.1:${port}/other/jam`).then(
        ({ ok }) => ok,
        () => false,
      );
    await until('an answer', isOpen, 100_000);
    answers.push(await (await fetch(`http://127.0.0.1:${port}/ann/tea`)).text());
  }
  expect(answers).toEqual(['1 in the cart\n', '2 in the cart\n']);
});

it('the test of a route passes', async (context) => {
  const program = run('carts.test.mjs', [], (await database(context)).env);
  expect({ ...(await program.exited), said: program.stdout + program.stderr }).toMatchObject({ code: 0 });
});

const printed = (file: string) =>
  new RegExp(`<!-- file: ${file} -->\\n\\n\`\`\`\\w+\\n([^]*?)\`\`\``).exec(PAGE)![1]!;
const load = (code: string) => import(`data:text/javascript,${encodeURIComponent(code)}`);

it.for(['directly', 'behind PgBouncer'])(
  'the pool leaves no statement waiting for a lock, %s',
  async (way, context) => {
    const { pool: admin, postgres } = await database(context);
    const { default: limits } = await load(`export default ${/new pg\.Pool\((\{.*\})\)/.exec(PAGE)![1]}`);
    let { port } = postgres;
    if (way === 'behind PgBouncer') {
      needs(context, 'pgbouncer');
      await admin.query(
        printed('pgbouncer.sql').replace('carts', `postgres IN DATABASE ${admin.options.database}`),
      );
      const bouncer = await startPgBouncer(postgres);
      onTestFinished(bouncer.stop);
      port = bouncer.port;
      delete limits.statement_timeout;
    }
    const pool = new pg.Pool({ ...admin.options, ...limits, port }).on('error', () => {});
    onTestFinished(() => pool.end());
    const carts = await startCarts(pool);
    await carts.add('k', 'tea');
    const migration = await admin.connect();
    onTestFinished(() => migration.release(true));
    await migration.query('BEGIN; UPDATE evenkeel_documents SET version = DEFAULT');
    await expect(carts.add('k', 'jam')).rejects.toThrow('timeout');
    await until(
      'no waiting statement',
      async () => (await admin.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount === 0,
    );
    expect([...carts.errors, ...carts.warnings]).toEqual([]);
  },
);

it('sockets hear of stored changes and alarms only', async (context) => {
  const { announce, socketsByKey } = await load(printed('announce.mjs'));
  const carts = await startCarts((await database(context)).pool, {
    onAlarm: (cart, change) => (cart.items.push('rung'), announce(cart, change)),
  });
  const heard: string[] = [];
  socketsByKey.set('k', new Set([{ send: (message: string) => heard.push(message) }]));
  await expect(
    carts.change('k', (cart, change) => (announce(cart, change), Promise.reject(new Error('no')))),
  ).rejects.toThrow('no');
  await carts.change('k', (cart, change) => (change.setAlarm(0), announce(cart, change)));
  await until('the alarm', () => heard.length === 2);
  expect(heard).toEqual(['{"items":[]}', '{"items":["rung"]}']);
});

it('documents can be queried, and get a new shape in an edit or by SQL', async (context) => {
  const { pool } = await database(context);
  const [carts, { upgrade }] = [await startCarts(pool), await load(printed('upgrade.mjs'))];
  for (const key of ['ann', 'bob', 'bob']) await carts.add(key, 'tea');
  expect((await pool.query(printed('largest-carts.sql'))).rows).toEqual([
    { key: 'bob', items: 2 },
    { key: 'ann', items: 1 },
  ]);
  await carts.change('ann', (cart) => upgrade(cart).coupons.push('spring'));
  expect((await pool.query(printed('migrate.sql'))).rowCount).toBe(1);
  await carts.add('bob', 'jam');
  expect([await carts.read('ann'), await carts.read('bob')]).toEqual([
    { shape: 2, coupons: ['spring'], items: ['tea'] },
    { shape: 2, coupons: [], items: ['tea', 'tea', 'jam'] },
  ]);
});

it('after a restore, changes build on the restored rows at once, and reads show them after trustMs', async (context) => {
  const { pool, env } = await database(context);
  const carts = await startCarts(pool, { trustMs: 3_000 });
  const tool = (name: string, args: string[], input?: Buffer) =>
    execFileSync(postgresProgram(name), args, { env, input });
  for (const key of ['changed', 'read']) await carts.add(key, 'kept');
  const dump = tool('pg_dump', ['-Fc']);
  for (const key of ['changed', 'read']) await carts.add(key, 'undone');
  tool('pg_restore', ['--clean', '--single-transaction', '-d', env.PGDATABASE], dump);
  expect(await carts.add('changed', 'new')).toBe(2);
  await until('the restored document', async () => (await carts.read('read'))?.items.length === 1);
});
