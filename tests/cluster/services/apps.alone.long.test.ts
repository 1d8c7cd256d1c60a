// The apps of tests/apps, behind nginx. Their libraries are installed into a temporary directory.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { Cluster, freePorts, Process, until } from '../../support/processes/cluster.ts';
import { needs } from '../../support/processes/installed.ts';
import { NGINX, nginxErrors, startNginx } from '../../support/processes/nginx.ts';

const ROOT = join(import.meta.dirname, '../../..');
const APPS = ['express', 'fastify', 'hono', 'socket-io', 'mcp'];
const KEYS = Array.from({ length: 16 }, (_, n) => `key-${n}`);
/** A busy machine must not cost a lease. */
const LONG_LEASE = ['--lease-ms', '11000', '--expiry-ms', '12000'];
let installed: string;

async function startApp(app: string, saves = 'before each answer') {
  const cluster = await Cluster.start({ nodes: 1, flags: LONG_LEASE });
  onTestFinished(() => cluster.stop());
  const [front, ...ports] = await freePorts(7);
  startNginx(cluster.directory, front!, ports);
  const running: Process[] = [];
  async function start(release: string) {
    const port = ports.shift();
    const env = {
      EVENKEEL_ENDPOINTS: cluster.endpoints,
      STORE: cluster.directory,
      SAVES: saves,
      RELEASE: release,
    };
    const program = new Process([String(port)], env, join(installed, `${app}.mjs`));
    onTestFinished(() => void program.child.kill('SIGKILL'));
    running.push(program);
    await until(`${port} is ready`, () =>
      fetch(`http://127.0.0.1:${port}/ready`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
  }
  const level = () =>
    until('a level cluster', async () => {
      const { placement } = await cluster.status();
      return placement.level && placement.movesInFlight === 0;
    });
  await Promise.all([start('v1'), start('v1')]);
  await level();
  return { origin: `http://127.0.0.1:${front}`, directory: cluster.directory, running, start, level };
}

/** For each key: short writes, and beside them slow ones. Every second key has no slow ones. */
async function startTraffic(app: string, origin: string) {
  const { CLIENTS } = await import(join(installed, 'clients.mjs'));
  const clients = await Promise.all(KEYS.map((key) => CLIENTS[app](origin, key)));
  const [acknowledged, failed] = [
    { short: [] as string[], slow: [] as string[] },
    { short: [] as string[], slow: [] as string[] },
  ];
  const writing = new AbortController();
  onTestFinished(() => (writing.abort(), clients.forEach((client) => client.close())));
  let items = 0;
  async function write(kind: 'short' | 'slow', add: (item: string) => Promise<unknown>, afterMs = 0) {
    for (await sleep(afterMs); !writing.signal.aborted; await sleep(100)) {
      const item = `item-${items++}`;
      await add(item).then(
        () => acknowledged[kind].push(item),
        (error) => failed[kind].push(String(error.cause ?? error)),
      );
    }
  }
  const writers = clients.flatMap(({ add, slow }, n) => [
    write('short', add),
    ...(n % 2 === 0 ? slow.map((each: typeof add) => write('slow', each, 600 * n)) : []),
  ]);
  async function finish(): Promise<string[]> {
    writing.abort();
    await Promise.all(writers);
    return (await Promise.all(clients.map((client) => client.read()))).flat();
  }
  return { acknowledged, failed, finish };
}

it.each(APPS)('%s has at most five lines of ours besides joinCluster', (app) => {
  const lines = readFileSync(join(ROOT, `tests/apps/${app}.mjs`), 'utf8').split('\n');
  expect(lines.filter((line) => /\b(?:worker|state)\./.test(line)).length).toBeLessThanOrEqual(5);
});

describe('behind nginx', () => {
  beforeEach((context) => needs(context, 'nginx'));
  beforeAll(() => {
    installed = mkdtempSync(join(tmpdir(), 'evenkeel-apps-'));
    if (NGINX === undefined) return;
    cpSync(join(ROOT, 'tests/apps'), installed, { recursive: true });
    execFileSync('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline'], {
      cwd: installed,
    });
    symlinkSync(ROOT, join(installed, 'node_modules/evenkeel'));
  });
  afterAll(() => rmSync(installed, { recursive: true, force: true }));

  it.for([...APPS.map((app) => [app, 'before each answer']), ['express', 'later'], ['mcp', 'later']])(
    '%s, which saves %s, loses and doubles no acknowledged write',
    { timeout: 600_000 },
    async ([app, saves], { annotate }) => {
      const { origin, directory, running, start, level } = await startApp(app!, saves);
      const { acknowledged, failed, finish } = await startTraffic(app!, origin);
      await until('a slow write', async () => acknowledged.slow.length > 0);
      await start('v1');
      await sleep(1_000);
      await level();
      for (const old of running.splice(0)) {
        await start('v2');
        old.child.kill('SIGTERM');
        expect([(await old.exited).code, old.stderr]).toEqual([
          0,
          expect.not.stringMatching(/ERR_|may be lost/),
        ]);
      }
      expect(failed.short, `nginx has logged: ${nginxErrors(directory)}`).toEqual([]);
      expect(failed.slow.length).toBeGreaterThan(0);
      // No library can keep what is only in memory through kill -9.
      if (saves !== 'later') running.shift()!.child.kill('SIGKILL');
      const before = acknowledged.short.length;
      await until('more writes', async () => acknowledged.short.length > before + 500);
      const stored = await finish();
      const distinct = new Set(stored);
      const lost = [...acknowledged.short, ...acknowledged.slow].filter((item) => !distinct.has(item));
      expect([lost, stored.length, running.map(({ child }) => child.exitCode)]).toEqual([
        [],
        distinct.size,
        running.map(() => null),
      ]);
      await annotate(
        `${acknowledged.short.length} short and ${acknowledged.slow.length} slow writes; ${failed.slow.length} slow ones failed`,
      );
    },
  );

  it('the validator and the session of Express run once, through whichever worker', async () => {
    const { origin } = await startApp('express');
    const headers = { 'content-type': 'application/json', cookie: '' };
    for (let views = 1; views <= 12; views++) {
      const answer = await fetch(`${origin}/lists/a/price`, { method: 'POST', headers, body: '{"price":5}' });
      headers.cookie ||= answer.headers.getSetCookie()[0]!.split(';')[0]!;
      expect(await answer.json()).toEqual({ price: 500, views });
    }
  });
});
