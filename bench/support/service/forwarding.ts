/**
 * What a request costs that a worker passes on, beside one that reaches the owner, one through a plain proxy, and one that a
 * sidecar passes to its program. Each server but the sidecar is a process of this file.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  Agent,
  createServer,
  request as httpRequest,
  type RequestListener,
  type Server as HttpServer,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { joinCluster } from 'evenkeel/client';
import { Cluster } from '../../../tests/support/processes/cluster.ts';
import { cpuSeconds, median } from '../load.ts';

const ROUNDS = 5;
const ROUND_MS = 1_500;
const BODY = JSON.stringify({ amount: 1, note: 'x'.repeat(200) });

interface Server {
  readonly child: ChildProcess;
  readonly port: number;
}

/** The least that `node:http` needs to be a proxy: it keeps connections alive, and pipes in both directions. */
function plainProxy(port: number): RequestListener {
  const agent = new Agent({ keepAlive: true });
  return (request, response) => {
    const { method, url: path, headers } = request;
    const upstream = httpRequest({ host: '127.0.0.1', port, agent, method, path, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    request.pipe(upstream);
  };
}

async function worker(id: string, endpoints: string, server: HttpServer): Promise<RequestListener> {
  const { port } = server.address() as AddressInfo;
  const member = await joinCluster({
    id,
    endpoints,
    address: `127.0.0.1:${port}`,
    resources: { one: { shards: 1 } },
  });
  member.serve(server, { resource: 'one', key: () => 'a' });
  return (request, response) => {
    text(request).then(
      (body) => response.end(body),
      () => response.destroy(),
    );
  };
}

/** The program behind a sidecar. It echoes as the owner does. */
function serveAsProgram(): void {
  const health = JSON.stringify({ contract: 2, pid: process.pid, started: Date.now() });
  createServer((request, response) => {
    if (request.url === '/evenkeel-hooks/health') return void response.end(health);
    text(request).then(
      (body) => response.end(body),
      () => response.destroy(),
    );
  }).listen(Number(process.env['PORT']), '127.0.0.1');
}

async function startSidecar(cluster: Cluster): Promise<Server> {
  const flags = ['--id=s1', '--listen=127.0.0.1:0', '--resource=other', '--shards=1', '--key-pattern=(/)'];
  const program = [process.execPath, ...process.execArgv, import.meta.filename, 'program'];
  const sidecar = cluster.run(['sidecar', ...flags, '--', ...program]);
  return { child: sidecar.child, port: Number((await sidecar.line(/^ready/)).split(':')[1]) };
}

async function serve([role = '', target = '']: string[]): Promise<void> {
  if (role === 'program') return serveAsProgram();
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.on('request', role === 'proxy' ? plainProxy(Number(target)) : await worker(role, target, server));
  process.on('disconnect', () => process.exit()).send?.(port);
}

async function start(role: string, target: string | number): Promise<Server> {
  const child = fork(import.meta.filename, [role, String(target)]);
  const [port] = (await once(child, 'message')) as [number];
  return { child, port };
}

function post(port: number, agent: Agent): Promise<void> {
  return new Promise((resolve, reject) => {
    const call = httpRequest({ host: '127.0.0.1', port, agent, method: 'POST' }, (answer) => {
      if (answer.statusCode !== 200) reject(new Error(`status ${answer.statusCode}`));
      answer.resume().on('end', resolve);
    });
    call.on('error', reject).end(BODY);
  });
}

/** Returns the requests a second, and the CPU of the server that takes them, in µs for each. */
async function round({ child, port }: Server, inFlight: number): Promise<{ rate: number; cpuUs: number }> {
  const agent = new Agent({ keepAlive: true });
  const [cpu, endMs] = [cpuSeconds(child.pid ?? 0), performance.now() + ROUND_MS];
  let count = 0;
  const caller = async (): Promise<void> => {
    for (; performance.now() < endMs; count++) await post(port, agent);
  };
  await Promise.all(Array.from({ length: inFlight }, caller));
  agent.destroy();
  return { rate: (count * 1_000) / ROUND_MS, cpuUs: ((cpuSeconds(child.pid ?? 0) - cpu) * 1e6) / count };
}

/** Returns the lines of a table. */
export async function measureForwarding(): Promise<string[]> {
  const cluster = await Cluster.start({ nodes: 1 });
  const owner = await start('owner', cluster.endpoints);
  await post(owner.port, new Agent());
  const ways = Object.entries({
    'to the owner': owner,
    'through another worker': await start('other', cluster.endpoints),
    'through a plain proxy': await start('proxy', owner.port),
    'to the sidecar of the owner': await startSidecar(cluster),
  });
  const lines = [
    '| request | in flight | a second | CPU of the first server, µs |',
    '| --- | ---: | ---: | ---: |',
  ];
  for (let warmUp = 0; warmUp < 2; warmUp++) for (const [, server] of ways) await round(server, 32);
  for (const inFlight of [1, 32]) {
    const results = ways.map(() => [] as Awaited<ReturnType<typeof round>>[]);
    for (let n = 0; n < ROUNDS; n++)
      for (const [at, [, server]] of ways.entries()) results[at]?.push(await round(server, inFlight));
    for (const [at, [name]] of ways.entries()) {
      const middle = (key: 'rate' | 'cpuUs'): string =>
        Math.round(median(results[at]?.map((each) => each[key]) ?? [])).toLocaleString('en-US');
      lines.push(`| ${name} | ${inFlight} | ${middle('rate')} | ${middle('cpuUs')} |`);
    }
  }
  for (const [, { child }] of ways) child.kill('SIGKILL');
  await cluster.stop();
  return lines;
}

if (process.argv[1] === import.meta.filename) await serve(process.argv.slice(2));
