// Workers as real processes, whose answers stream for longer than a hand-over waits.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { AdminClient } from '../../../src/client/index.ts';
import { SimRandom } from '../../../sim/world/random.ts';
import { Cluster, freePorts, until } from '../../support/processes/cluster.ts';

const SHARDS = 256;
const CALLERS = 16;
const PIECES = 20;
const CHAT = `
  import { createServer } from 'node:http';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { joinCluster } from 'evenkeel/client';
  const [id, port, release] = process.argv.slice(2);
  const worker = await joinCluster({
    id, release, address: 'http://127.0.0.1:' + port, resources: { chats: { shards: ${SHARDS} } }, stopWaitMs: 60_000,
  });
  const server = createServer(async (request, response) => {
    if (request.url === '/') return response.writeHead(worker.ready ? 200 : 503).end();
    for (let n = 0; request.url.endsWith('/long') && n < ${PIECES}; n++) response.write('.'), await sleep(1_000);
    response.end('end');
  }).listen(port, '127.0.0.1');
  worker.serve(server, { resource: 'chats', key: (request) => request.url.split('/')[1] || null });
  worker.exitOnSignal();`;

it('growth from 2 to 6 workers, a deploy and a drain cut no answer of 20 s, and delay no short request by over 2 s', async () => {
  const cluster = await Cluster.start({ nodes: 1 });
  onTestFinished(() => cluster.stop());
  writeFileSync(join(cluster.directory, 'chat.mjs'), CHAT);
  mkdirSync(join(cluster.directory, 'node_modules'));
  symlinkSync(join(import.meta.dirname, '../../..'), join(cluster.directory, 'node_modules/evenkeel'));
  const admin = new AdminClient({ endpoints: cluster.endpoints });
  onTestFinished(() => admin.close());
  /** The workers that a load balancer would use, the oldest first. */
  const pool: { id: string; url: string; stop: () => Promise<unknown> }[] = [];
  let started = 0;
  async function start(release: string) {
    const [id, [port]] = [`w${++started}`, await freePorts(1)];
    const child = spawn(process.execPath, ['chat.mjs', id, String(port), release], {
      cwd: cluster.directory,
      env: { ...process.env, EVENKEEL_ENDPOINTS: cluster.endpoints },
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    const url = `http://127.0.0.1:${port}`;
    await until(`${id} to be ready`, async () => (await fetch(url).catch(() => null))?.ok, 120_000);
    pool.push({ id, url, stop: () => (child.kill(), once(child, 'exit')) });
  }
  const shares = async () => (await admin.call('broker.list')).items.map(({ leaders }) => leaders);
  const level = (workers: number) =>
    until(
      `${workers} equal shares`,
      async () => {
        const counts = (await shares()).filter((count) => count > 0);
        return counts.length === workers && Math.max(...counts) - Math.min(...counts) <= 1;
      },
      240_000,
    );
  await Promise.all([start('v1'), start('v1')]);
  await level(2);

  const random = new SimRandom(1, 'keys');
  const post = (path: string) =>
    fetch(random.pick(pool).url + path, { method: 'POST' })
      .then((answer) => answer.text())
      .catch(String);
  const answers: string[] = [];
  const shorts: { text: string; ms: number }[] = [];
  const end = new AbortController();
  const keys: string[] = [];
  const callers = Array.from({ length: CALLERS }, async (_, caller) => {
    keys[caller] = 'idle';
    for (await sleep((1_000 * PIECES * caller) / CALLERS); !end.signal.aborted;)
      answers.push(await post(`/${(keys[caller] = `k${random.below(2 ** 30)}`)}/long`));
  });
  // Half of the short requests go to the shards that are busy.
  const probes = Array.from({ length: 2 * CALLERS }, async (_, probe) => {
    for (; !end.signal.aborted; await sleep(400)) {
      const sentAtMs = performance.now();
      const text = await post(`/${keys[probe] ?? `k${random.below(2 ** 30)}`}`);
      shorts.push({ text, ms: performance.now() - sentAtMs });
    }
  });
  await sleep(1_000 * PIECES);

  await Promise.all(Array.from({ length: 4 }, () => start('v1')));
  await level(6);
  for (let replaced = 0; replaced < 6; replaced++) {
    await start('v2');
    expect(await pool.shift()!.stop()).toEqual([0, null]);
  }
  await level(6);
  await admin.call('broker.drain', { id: pool[0]!.id });
  await level(5);
  end.abort();
  await Promise.all([...callers, ...probes]);

  const longestMs = Math.round(Math.max(...shorts.map(({ ms }) => ms)));
  console.log(
    `${answers.length} long answers; the slowest of ${shorts.length} short requests took ${longestMs} ms`,
  );
  expect(new Set(answers)).toEqual(new Set([`${'.'.repeat(PIECES)}end`]));
  expect(new Set(shorts.map(({ text }) => text))).toEqual(new Set(['end']));
  expect(longestMs).toBeLessThan(2_000);
}, 900_000);
