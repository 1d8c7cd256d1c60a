import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { Cluster, freePorts, until } from '../../support/processes/cluster.ts';

const ROOT = join(import.meta.dirname, '../../..');
/** Its save and its answer each wait for a line of standard input. A timer would keep it running. */
const WAITING = `
  import { once } from 'node:events';
  import { createServer } from 'node:http';
  import { joinCluster } from 'evenkeel/client';
  const port = process.argv[2];
  const wait = (what) => (console.log(what), once(process.stdin, 'data').then(String));
  const worker = await joinCluster({
    id: 'w' + port, address: 'http://127.0.0.1:' + port, resources: { ['r' + port]: { shards: 1 } }, saveMs: 60000,
    stopWaitMs: Number(process.argv[4] ?? 0),
    onActivate: () => console.log('loaded'),
    onDeactivate: async () => { if ((await wait('saving')) === 'fail') throw new Error('no database'); },
  });
  const server = createServer(() => {}).listen(port, '127.0.0.1', () => console.log('ready'));
  server.on('request', (_, response) => wait('working').then(() => wait('answering')).then((line) => response.end(line)));
  worker.serve(server, { resource: 'r' + port, key: () => null });
  worker.exitOnSignal({ onExit: () => console.log('bye'), drainMs: Number(process.argv[3]) });
  setInterval(() => {}, 1000);`;
let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start({ nodes: 1 });
  const [, counter] = /<!-- file: counter.mjs -->\s+```js\n([^]*?)```/.exec(
    readFileSync(join(ROOT, 'docs/tutorial-service.md'), 'utf8'),
  )!;
  writeFileSync(
    join(cluster.directory, 'counter.mjs'),
    counter!.replace('@evenkeel/client', 'evenkeel/client'),
  );
  writeFileSync(join(cluster.directory, 'waiting.mjs'), WAITING);
  mkdirSync(join(cluster.directory, 'node_modules'));
  symlinkSync(ROOT, join(cluster.directory, 'node_modules/evenkeel'));
});
afterAll(() => cluster.stop());

async function start(...args: unknown[]) {
  const env = { ...process.env, EVENKEEL_ENDPOINTS: cluster.endpoints };
  const child = spawn(process.execPath, args.map(String), { cwd: cluster.directory, env, detached: true });
  const exited = once(child, 'close').then(([code]) => code);
  onTestFinished(() => void (child.exitCode ?? child.signalCode ?? process.kill(-child.pid!, 'SIGKILL')));
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  const says = (pattern: RegExp) => until(String(pattern), async () => pattern.test(output));
  await says(/ready/);
  return { child, exited, says };
}

it("the README's counter keeps its count through Ctrl-C, kill, kill -9 and node --watch", async () => {
  const [port] = await freePorts(1);
  let visits = 0;
  const visit = async () => {
    const answer = await until('an owner', () =>
      fetch(`http://127.0.0.1:${port}/ann`).then((got) => got.status !== 503 && got),
    );
    expect(await answer.text()).toBe(`visit ${++visits}\n`);
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGKILL'] as const) {
    const { child, exited } = await start('counter.mjs', port);
    await visit().then(visit);
    child.kill(signal);
    expect(await exited).toBe(signal === 'SIGKILL' ? null : 0);
  }
  const { says } = await start('--watch', 'counter.mjs', port);
  await visit();
  appendFileSync(join(cluster.directory, 'counter.mjs'), '\n');
  await says(/ready[^]*ready/);
  await visit();
});

it('a process saves in spite of a second Ctrl-C, finishes its request, and ends in spite of an open connection', async () => {
  const [port] = await freePorts(1);
  const { child, exited, says } = await start('waiting.mjs', port, 3_600_000);
  connect(port!, '127.0.0.1').on('error', () => {});
  const answer = fetch(`http://127.0.0.1:${port}`);
  await Promise.all([says(/loaded/), says(/working/)]);
  child.kill('SIGINT');
  await says(/saving/).then(() => sleep(200));
  child.kill('SIGINT');
  await says(/still handing its shards over/);
  child.stdin.write('save');
  await until('a closed port', () =>
    once(connect(port!, '127.0.0.1').end(), 'close').then(
      () => false,
      () => true,
    ),
  );
  child.stdin.write('done');
  expect([await (await answer).text(), await exited, await says(/bye/)]).toEqual(['done', 0, true]);
});

it('a process ends with 1 after a failed save, and cuts a request off after drainMs', async () => {
  const [port] = await freePorts(1);
  const { child, exited, says } = await start('waiting.mjs', port, 100);
  const answer = fetch(`http://127.0.0.1:${port}`).catch(() => 'cut');
  await Promise.all([says(/loaded/), says(/working/)]);
  child.kill('SIGTERM');
  await says(/saving/);
  child.stdin.write('fail');
  expect([await answer, await exited, await says(/state may be lost[^]*cut 1 request off/)]).toEqual([
    'cut',
    1,
    true,
  ]);
});

it('with stopWaitMs, an answer that belongs to no shard of the process outlasts drainMs', async () => {
  const [port] = await freePorts(1);
  const { child, exited, says } = await start('waiting.mjs', port, 0, 3_600_000);
  const answer = fetch(`http://127.0.0.1:${port}`);
  await Promise.all([says(/loaded/), says(/working/)]);
  child.kill('SIGTERM');
  await says(/saving/);
  child.stdin.write('save');
  await says(/answering/).then(() => sleep(1_500));
  child.stdin.write('done');
  expect([await (await answer).text(), await exited]).toEqual(['done', 0]);
});
