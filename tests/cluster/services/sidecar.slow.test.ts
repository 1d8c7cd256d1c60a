import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { get } from 'node:https';
import { connect, createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { json, text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { Cluster, freePorts, Process, until } from '../../support/processes/cluster.ts';
import { needs } from '../../support/processes/installed.ts';
import { adminOf, initSecrets, securedEnv } from '../../support/processes/secured-cluster.ts';
import {
  isRunning,
  NODE_PROGRAM,
  sendRaw,
  SERVICE,
  SHARDS,
  Sidecars,
  VISITS_PY,
} from '../../support/processes/sidecars.ts';

interface Seen {
  readonly pid: number;
  readonly descendants: number[];
  readonly umask: number;
  readonly hooks: string[];
  readonly open: string[];
  readonly isOpen: boolean;
  readonly sidecar: string;
  readonly headers: Record<string, string>;
}

const STARTED = ['--', ...NODE_PROGRAM];
const ask = async (port: number, path: string, headers = {}) =>
  (await (await fetch(`http://127.0.0.1:${port}${path}`, { headers })).json()) as Seen;
const ownHeaders = ({ headers }: Seen) => Object.keys(headers).filter((name) => name.startsWith('evenkeel'));

describe('before it joins, a sidecar refuses', () => {
  /** No node runs at this address, so a sidecar that went on would fail in another way. */
  async function refusal(words: readonly string[], env = {}): Promise<string> {
    const [port] = await freePorts(1);
    const flags = ['--id=w1', '--listen=127.0.0.1:0', `--endpoints=127.0.0.1:${port}`, ...SERVICE];
    const sidecar = new Process(['sidecar', ...flags, ...words], env);
    expect((await sidecar.exited).code).not.toBe(0);
    return sidecar.stderr;
  }

  it.each([
    ['a pattern without a group', ['--key-pattern=^/visits/', ...STARTED], {}, 'It needs a group'],
    ['a pattern with two groups', ['--key-pattern=^/(v1|v2)/(?<key>.+)', ...STARTED], {}, 'It has 2 groups'],
    ['a program of the first contract', STARTED, { LACKS: 'contract' }, 'it must state "contract": 2'],
    ['a broken pattern', ['--key-pattern=(', ...STARTED], {}, 'Unterminated group'],
    ['a missing command', ['--', 'no-such-program'], {}, 'cannot run "no-such-program"'],
    ['no program', [], {}, 'give the program after --'],
    ['a wildcard address', ['--listen=0.0.0.0:0', ...STARTED], {}, 'give --advertise'],
    ['a program that ends', ['--', 'false'], {}, 'the program has ended with exit code 1'],
    ['a program that never listens', ['--start-timeout=1s', '--', 'sleep', '600'], {}, 'nothing listens on'],
    ['a program without health', STARTED, { LACKS: 'health' }, 'health has answered 404'],
    ['a program without close', STARTED, { LACKS: 'close' }, 'close has answered 404'],
  ])('%s', async (_, words, env, message) => expect(await refusal(words, env)).toContain(message));

  it.each(['--listen=127.0.0.1:', '--program-port=', '--probe-listen=127.0.0.1:'])(
    '%s with a port in use',
    async (flag) => {
      const [port] = await freePorts(1);
      const other = createServer().listen(port, '127.0.0.1');
      onTestFinished(() => void other.close());
      expect(await refusal([`${flag}${port}`, ...STARTED])).toContain(
        `(${flag.split('=')[0]}): the port is in use`,
      );
    },
  );

  it('a program whose hooks other machines could call', async ({ skip }) => {
    const addresses = Object.values(networkInterfaces()).flat();
    if (!addresses.some((each) => each?.internal === false && each.family === 'IPv4')) skip('no network');
    expect(await refusal(STARTED, { LISTEN: '0.0.0.0' })).toContain('anybody could call its hooks');
  });
});

it('passes each request to the owner of its key, and lets no caller reach a hook or forge a header', async () => {
  const sidecars = await Sidecars.start();
  const [probes] = await freePorts(1);
  const [w1, w2] = await Promise.all([
    sidecars.join('w1', [`--probe-listen=127.0.0.1:${probes}`, ...STARTED]),
    sidecars.join('w2', STARTED),
  ]);
  await sidecars.balancedOver('w1', 'w2');
  const forged = { 'evenkeel-key': 'x', Evenkeel_Shard: '7', 'Evenkeel.Epoch': '9', 'evenkeel-load': '1' };

  const pids = new Set<number>();
  for (const key of ['ann', 'bob', 'evenkeel', 'Z%C3%BCrich', 'a%40b', 'c', 'd', 'e']) {
    const [first, second] = [
      await ask(w1.port, `/visits/${key}`, forged),
      await ask(w2.port, `/visits/${key}`),
    ];
    expect(first).toMatchObject({ pid: second.pid, isOpen: true, umask: (await ask(w1.port, '/')).umask });
    for (const seen of [first, second]) {
      expect(seen.headers).toMatchObject({ 'evenkeel-key': key, 'x-forwarded-for': '127.0.0.1' });
      expect(ownHeaders(seen).sort()).toEqual(['evenkeel-epoch', 'evenkeel-key', 'evenkeel-shard']);
    }
    pids.add(first.pid);
  }
  expect(pids.size).toBe(2);
  expect((await ask(w1.port, '/visits/a@b')).headers['evenkeel-key']).toBe('a%40b');
  expect((await fetch(`http://127.0.0.1:${w1.port}/visits/%zz`)).status).toBe(400);

  const local = await ask(w1.port, '/', forged);
  expect(ownHeaders(local)).toEqual([]);
  expect(local.umask.toString(8).padStart(4, '0')).toBe(
    /Umask:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1],
  );
  const close = 'POST /evenkeel-hooks/close HTTP/1.1\r\nHost: a\r\nEvenkeel-Shard: 0\r\n\r\n';
  const upgrade = 'Connection: upgrade, close\r\nUpgrade: websocket\r\n';
  for (const head of ['/evenkeel-hooks/close', '/visits/a/../../%65venkeel-hooks/close'])
    for (const more of ['Connection: close\r\n', upgrade])
      expect(await sendRaw(w1.port, `GET ${head} HTTP/1.1\r\nHost: a\r\n${more}\r\n`)).toMatch(
        /^HTTP\/1.1 403/,
      );
  for (const framed of [
    `Connection: close, content-length\r\nContent-Length: ${close.length}\r\n\r\n${close}`,
    `Connection: close\r\nTransfer-Encoding: chunked\r\n\r\n${close.length.toString(16)}\r\n${close}\r\n0\r\n\r\n`,
  ])
    expect(await sendRaw(w1.port, `GET /echo HTTP/1.1\r\nHost: a\r\n${framed}`)).toContain(close);
  expect((await ask(w1.port, '/')).hooks).toEqual(local.hooks);

  for (const { port } of [w1, w2]) {
    const stream = request({ port, host: '127.0.0.1', method: 'POST', path: '/visits/ann/echo' });
    stream.write('first');
    const [answer] = await once(stream, 'response');
    expect(answer.headers['evenkeel-load']).toBeUndefined();
    expect(String(await once(answer, 'data'))).toBe('first');
    stream.end();
  }
  expect((await fetch(`http://127.0.0.1:${probes}/readyz`)).status).toBe(200);
  expect(await (await fetch(`http://127.0.0.1:${probes}/metrics`)).text()).toContain(
    `evenkeel_worker_shards ${SHARDS / 2}\n`,
  );

  const sockets = ['ann', 'bob', 'c', 'd', 'e'].map(
    (key) => new WebSocket(`ws://127.0.0.1:${w1.port}/visits/${key}`),
  );
  await Promise.all(sockets.map((socket) => once(socket, 'open')));
  sockets[0]!.send('hello');
  expect(String((await once(sockets[0]!, 'message'))[0])).toBe('ann hello');
  const codes = Promise.all(sockets.map(async (socket) => (await once(socket, 'close'))[0]));
  expect(await w1.process.kill('SIGTERM')).toEqual({ code: 0, signal: null });
  expect(await codes).toEqual(sockets.map(() => 1012));
  expect(isRunning(local.pid)).toBe(false);
  expect(w1.process.stderr).toBe('');
});

it('takes the key from a header, and ends at the first shard if the program lacks the hook open', async () => {
  const { cluster } = await Sidecars.start();
  const flags = ['sidecar', '--listen=127.0.0.1:0', '--shards=1', '--key-header=X-Cart'];
  const sound = cluster.run([...flags, '--id=w1', '--resource=carts', ...STARTED]);
  const lacking = cluster.run([...flags, '--id=w2', '--resource=other', ...STARTED], { LACKS: 'open' });
  const port = Number((await sound.line(/^ready/)).split(':')[1]);
  const { headers } = await ask(port, '/', { 'x-cart': Buffer.from('Zürich').toString('latin1') });
  expect(headers['evenkeel-key']).toBe('Z%C3%BCrich');
  expect((await ask(port, '/', { 'x-cart': 'Zürich' })).headers['evenkeel-key']).toBe('Z%C3%BCrich');
  expect((await lacking.exited).code).toBe(1);
  expect(lacking.stderr).toContain('error: POST /evenkeel-hooks/open has answered 404');
});

it('serves on after an error of a route or of a dependency, and outlasts a failing health', async () => {
  const sidecars = await Sidecars.start();
  const w1 = await sidecars.join('w1', ['--hang-timeout=3s', ...STARTED]);
  const statusOf = async (path: string, headers = {}) =>
    (await fetch(`http://127.0.0.1:${w1.port}/visits/${path}`, { headers })).status;
  expect([await statusOf('ann/fail'), await statusOf('ann')]).toEqual([500, 200]);
  await statusOf('ann', { 'x-health': 'lacking' });
  await until('the error in health', async () =>
    (await sidecars.cluster.cli('cluster', 'health')).stdout.includes('no database'),
  );
  expect([await statusOf('ann/fail'), await statusOf('ann')]).toEqual([500, 200]);
  await statusOf('ann', { 'x-health': 'broken' });
  await until('the failure in health', async () =>
    (await sidecars.cluster.cli('cluster', 'health')).stdout.includes('no JSON'),
  );
  await sleep(4_000);
  expect(w1.process.running).toBe(true);
});

it('calls no other hook while the program warms up', async () => {
  const sidecars = await Sidecars.start();
  const w1 = await sidecars.join('w1', STARTED, { WARMS_UP: '40' });
  expect((await ask(w1.port, '/visits/ann')).isOpen).toBe(true);
});

it('stops cleanly although the hook close does not answer, and does not speak of lost state', async () => {
  const sidecars = await Sidecars.start();
  const w1 = await sidecars.join('w1', ['--close-timeout=1s', ...STARTED]);
  await sidecars.balancedOver('w1');
  await ask(w1.port, '/visits/ann', { 'x-health': 'never closing' });
  expect(await w1.process.kill('SIGTERM')).toEqual({ code: 0, signal: null });
  expect(w1.process.stderr.match(/leaves although the hook close has failed/g)).toHaveLength(SHARDS);
  expect(w1.process.stderr).not.toContain('lost');
});

it('takes requests for the time of --linger after its hand-over', async () => {
  const sidecars = await Sidecars.start();
  const [w1] = await Promise.all([
    sidecars.join('w1', ['--linger=1h', ...STARTED]),
    sidecars.join('w2', STARTED),
  ]);
  await sidecars.balancedOver('w1', 'w2');
  w1.process.child.kill('SIGTERM');
  await sidecars.balancedOver('w2');
  await sleep(1_500);
  expect((await ask(w1.port, '/visits/ann')).isOpen).toBe(true);
  expect((await ask(w1.port, '/')).sidecar).toBe(`http://127.0.0.1:${w1.port}`);
});

it('serves the next request of a connection after an early answer to an upload', async () => {
  const sidecars = await Sidecars.start();
  const w1 = await sidecars.join('w1', STARTED);
  const upload = `POST /visits/ann/early HTTP/1.1\r\nhost: a\r\ncontent-length: 2000000\r\n\r\n`;
  const socket = connect(w1.port, '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  socket.write(`${upload}${'x'.repeat(1_000)}`);
  expect(String(await once(socket, 'data'))).toContain('413');
  socket.write(`${'x'.repeat(1_999_000)}GET /visits/ann HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n`);
  expect(await text(socket)).toContain('"isOpen":true');
});

it('refuses a second sidecar for one program', async ({ skip }) => {
  if (process.platform !== 'linux') skip('only Linux has abstract sockets');
  const sidecars = await Sidecars.start();
  const [port] = await freePorts(1);
  const w1 = await sidecars.join('w1', [`--program-port=${port}`, ...STARTED]);
  await sidecars.balancedOver('w1');
  const w2 = await sidecars.launch('w2', [`--program-port=${port}`]);
  await w2.process.exited;
  expect(w2.process.stderr).toContain('another sidecar stands in front of the program');
  expect((await ask(w1.port, '/visits/ann')).isOpen).toBe(true);
});

it.for(['sidecar', 'program'])('no descendant outlives kill -9 of the %s', async (victim, { skip }) => {
  if (process.platform !== 'linux') skip('only Linux shows the sessions of processes');
  const sidecars = await Sidecars.start();
  const w1 = await sidecars.join('w1', STARTED, { HAS_DESCENDANTS: '1' });
  // A hook that the kill interrupts would add a line to the output.
  await until('all shards to open', async () => (await ask(w1.port, '/visits/ann')).open.length === SHARDS);
  const { pid, descendants } = await ask(w1.port, '/visits/ann');
  expect(descendants.filter(isRunning)).toHaveLength(3);
  process.kill(victim === 'sidecar' ? w1.process.child.pid! : pid, 'SIGKILL');
  if (victim === 'sidecar')
    await until('the family to end', async () => ![pid, ...descendants].some(isRunning));
  else {
    expect((await w1.process.exited).code).toBe(1);
    expect(descendants.filter(isRunning)).toEqual([]);
    expect(w1.process.stderr).toBe('error: the program has ended with SIGKILL\n');
    await until('the report', async () =>
      (await sidecars.cluster.cli('history')).stdout.includes('ended with SIGKILL'),
    );
  }
});

it('a server with one thread serves callers at once, and a body that it leaves unread calls no hook', async (context) => {
  needs(context, 'python3');
  const sidecars = await Sidecars.start();
  const { directory } = sidecars.cluster;
  const keepsAlive = readFileSync(VISITS_PY, 'utf8').replace(
    '    def do_GET',
    '    protocol_version = "HTTP/1.1"\n$&',
  );
  writeFileSync(join(directory, 'app.py'), keepsAlive);
  const { port } = await sidecars.join('w1', ['--', 'env', '-C', directory, 'python3', 'app.py']);
  const visit = async (body = '') =>
    (await fetch(`http://127.0.0.1:${port}/visits/ann`, { method: 'POST', body })).text();
  const counts = await Promise.all(Array.from({ length: 20 }, () => visit()));
  expect(new Set(counts).size).toBe(20);
  const closes = Array.from(
    { length: SHARDS },
    (_, shard) =>
      `POST /evenkeel-hooks/close HTTP/1.1\r\nEvenkeel-Shard: ${shard}\r\nEvenkeel-Epoch: 0\r\n\r\n`,
  );
  expect([await visit(closes.join('')), await visit()]).toEqual(['visit 21\n', 'visit 22\n']);
});

it('refuses gunicorn with four processes, and runs it with one', async (context) => {
  needs(context, 'gunicorn');
  const sidecars = await Sidecars.start();
  const { directory } = sidecars.cluster;
  const app = `import json, os, time\nSTARTED = time.time()\ndef app(environ, start):\n    start("200 OK", [])
    return [json.dumps({"contract": 2, "pid": os.getpid(), "started": STARTED, "key": environ.get("HTTP_EVENKEEL_KEY")}).encode()]\n`;
  writeFileSync(join(directory, 'app.py'), app);
  const [port] = await freePorts(1);
  const gunicorn = (...flags: string[]) => [
    ...[`--program-port=${port}`, '--', 'gunicorn', `--bind=127.0.0.1:${port}`, `--chdir=${directory}`],
    ...[...flags, 'app:app'],
  ];
  const several = await sidecars.launch('w1', gunicorn('--workers=4', '--preload'));
  await several.process.exited;
  expect(several.process.stderr).toContain('One process must get all hooks and requests');
  for (const threads of [1, 8]) {
    const one = await sidecars.join('w1', gunicorn(`--threads=${threads}`));
    const answers = await Promise.all(Array.from({ length: 30 }, () => ask(one.port, '/visits/ann')));
    expect(answers).toMatchObject(answers.map(() => ({ key: 'ann' })));
    expect((await one.process.kill('SIGTERM')).code).toBe(0);
  }
});

it('joins a secured cluster, and forwards over HTTPS', async () => {
  const cluster = new Cluster({ nodes: 1, env: (node) => securedEnv(secrets, node) });
  onTestFinished(() => cluster.stop());
  const secrets = join(cluster.directory, 'secrets');
  await initSecrets(secrets);
  await cluster.reservePorts();
  await cluster.startNode(0);
  const admin = adminOf(secrets, [cluster.address(0)]);
  onTestFinished(() => admin.close());
  const ports = await freePorts(2);
  const ca = join(secrets, 'ca.crt');
  const asAdmin = { EVENKEEL_CA: ca, EVENKEEL_TOKEN_FILE: join(secrets, 'admin.token') };
  await cluster.run(['stream', 'create', 'visits', `--shards=${SHARDS}`, '--workers'], asAdmin).exited;
  for (const [n, port] of ports.entries()) {
    const { token } = await admin.call('security.token.create', {
      name: `w${n}`,
      role: `broker:w${n}@visits`,
    });
    const flags = [`--id=w${n}`, `--listen=127.0.0.1:${port}`, `--tls-dir=${join(secrets, 'member', 'n2')}`];
    await cluster
      .run(['sidecar', ...flags, ...SERVICE, ...STARTED], { EVENKEEL_CA: ca, EVENKEEL_TOKEN: token })
      .line(/^ready/);
  }
  for (const port of ports) {
    const asked = get(`https://127.0.0.1:${port}/visits/ann`, { ca: readFileSync(ca) });
    const seen = await json((await once(asked, 'response'))[0]);
    expect(seen).toMatchObject({ isOpen: true, headers: { 'x-forwarded-proto': 'https' } });
  }
});
