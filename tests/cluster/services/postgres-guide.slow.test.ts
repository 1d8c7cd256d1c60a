// The first program of docs/guides/stores.md and its test, as the page prints them.
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startTestCluster } from '../../../src/testing/index.ts';
import { freePorts, Process, until } from '../../support/processes/cluster.ts';
import { usePostgres } from '../../support/worlds/postgres-service.ts';

const ROOT = join(import.meta.dirname, '../../..');
const PAGE = readFileSync(join(ROOT, 'docs/guides/stores.md'), 'utf8');
const database = usePostgres();

/** Runs a file of the page in a project that has installed its packages. */
function run(file: string, args: string[], env: Record<string, string>) {
  const project = mkdtempSync(join(tmpdir(), 'evenkeel-guide-'));
  mkdirSync(join(project, 'node_modules/@evenkeel'), { recursive: true });
  const packages = {
    '@evenkeel/client': 'dist/client',
    evenkeel: '.',
    pg: 'node_modules/pg',
    express: 'node_modules/express',
    supertest: 'node_modules/supertest',
  };
  for (const [name, path] of Object.entries(packages))
    symlinkSync(join(ROOT, path), join(project, 'node_modules', name));
  for (const [, name, code] of PAGE.matchAll(/<!-- file: (\S+) -->\n\n```js\n([^]*?)```/g))
    writeFileSync(join(project, name!), code!);
  const program = new Process(args, env, join(project, file));
  onTestFinished(() => program.kill().then(() => rmSync(project, { recursive: true })));
  return program;
}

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

it('the test of a route passes', async (context) => {
  const program = run('carts.test.mjs', [], (await database(context)).env);
  expect({ ...(await program.exited), said: program.stdout + program.stderr }).toMatchObject({ code: 0 });
});
