// A program for the sidecar, which describes each request that it gets. `LACKS` names a hook to leave out, or `contract`.
import { spawn } from 'node:child_process';
import { createServer } from 'node:http';
import { WebSocketServer } from 'ws';

const { PORT, LISTEN = '127.0.0.1', LACKS, HAS_DESCENDANTS, EVENKEEL_SIDECAR } = process.env;
const started = Date.now();
const contract = LACKS === 'contract' ? undefined : 2;
let health = 'sound';
/** How many more calls of `health` find the program warming up. */
let warming = Number(process.env.WARMS_UP ?? 0);
const open = new Map();
const hooks = [];
const descendants = HAS_DESCENDANTS
  ? [{}, { detached: true }, { env: {} }].map(
      (how) => spawn('/bin/sleep', ['600'], { stdio: 'ignore', ...how }).pid,
    )
  : [];

const server = createServer((request, response) => {
  const { 'evenkeel-shard': shard, 'evenkeel-epoch': epoch } = request.headers;
  const hook = /^\/evenkeel-hooks\/(\w+)/.exec(request.url)?.[1];
  if (hook !== undefined && hook === LACKS) return void response.writeHead(404).end('no such route');
  if (warming > 0) {
    if (hook === 'health') warming--;
    return void response.writeHead(503).end(JSON.stringify({ contract, pid: process.pid, started }));
  }
  if (hook === 'health') {
    if (health === 'broken') return void response.writeHead(500).end('no JSON');
    const error = health === 'lacking' ? 'no database '.repeat(1_000) : undefined;
    response.writeHead(error ? 503 : 200);
    return void response.end(JSON.stringify({ contract, pid: process.pid, started, error }));
  }
  health = request.headers['x-health'] ?? health;
  // Like some servers after an exception, this closes the connection without saying so.
  if (request.socket.hasFailed) return void request.socket.destroy();
  request.socket.hasFailed = request.url.endsWith('/fail');
  if (request.socket.hasFailed) return void response.writeHead(500).end();
  if (request.url.endsWith('/early')) return void response.writeHead(413, { connection: 'close' }).end();
  if (hook !== undefined) {
    hooks.push([hook, shard].join(' '));
    if (hook === 'close' && health === 'never closing') return;
    if (hook === 'open') open.set(shard, epoch);
    else open.delete(shard);
    return void response.end();
  }
  if (request.url.endsWith('/echo')) return void request.pipe(response.setHeader('evenkeel-load', 5));
  const facts = { pid: process.pid, descendants, umask: process.umask(0o022), hooks, open: [...open.keys()] };
  process.umask(facts.umask);
  const isOpen = open.has(shard) && open.get(shard) === epoch;
  response.end(JSON.stringify({ ...facts, isOpen, headers: request.headers, sidecar: EVENKEEL_SIDECAR }));
});
new WebSocketServer({ server }).on('connection', (client, { headers }) => {
  client
    .on('error', () => {})
    .on('message', (text) =>
      client.send(Buffer.concat([Buffer.from(`${String(headers['evenkeel-key'])} `), text]), {
        binary: false,
      }),
    );
});
server.listen(Number(PORT), LISTEN);
