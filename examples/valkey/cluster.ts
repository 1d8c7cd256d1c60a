/**
 * Runs a node, three agents and the stream `kv` on this machine. Ctrl-C ends them, and deletes their data.
 *
 *     npm run example:valkey
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { AdminClient } from 'evenkeel/client';

const EVENKEEL = fileURLToPath(new URL('main.js', import.meta.resolve('evenkeel')));
const SHARDS = 3;
const AGENT = fileURLToPath(new URL('agent.ts', import.meta.url));
const { VALKEY_SERVER, VALKEY_SECRET = randomUUID(), NODE_PORT = '7401', PEER_PORT = '7501' } = process.env;
const { VALKEY_PASSWORD = 'example', GATE_PORT = '7100' } = process.env;

const server = (VALKEY_SERVER ? [VALKEY_SERVER] : ['valkey-server', 'redis-server']).find(
  (name) => spawnSync(name, ['--version']).status === 0,
);
if (server === undefined) throw new Error('install valkey-server or redis-server, or set VALKEY_SERVER');

const directory = mkdtempSync(join(tmpdir(), 'evenkeel-valkey-'));
const address = `127.0.0.1:${NODE_PORT}`;
const shared = { EVENKEEL_ENDPOINTS: address, VALKEY_SERVER: server, VALKEY_SECRET, VALKEY_PASSWORD };
const children: ChildProcess[] = [];
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL');
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(0));

function start(args: string[], env = {}) {
  const child = spawn(process.execPath, args, {
    env: { ...process.env, ...shared, ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  children.push(child);
  return child;
}

async function evenkeel(command: string): Promise<void> {
  const [code] = await once(start([EVENKEEL, ...command.split(' ')]), 'exit');
  if (code !== 0) process.exit(1);
}

const node = start([
  ...[EVENKEEL, 'serve', '--node-id', 'n1', '--cluster-id', 'dev', '--initial-cluster-state', 'new'],
  ...['--members', `n1=127.0.0.1:${PEER_PORT}`, '--listen', address, '--data-dir', join(directory, 'n1')],
  ...['--log-level', 'error'],
]).on('exit', () => process.exit(1));
await once(node.stdout, 'data');

const agents = ['h1', 'h2', 'h3'];
for (const [n, id] of agents.entries()) {
  const { pid } = start(['--import', 'tsx', AGENT], {
    EVENKEEL_ID: id,
    GATE_PORT: `${Number(GATE_PORT) + SHARDS * n}`,
    EVENKEEL_DATA_DIR: join(directory, id),
  });
  console.log(`the agent ${id} is process ${pid}`);
}
const admin = new AdminClient({ endpoints: address });
while ((await admin.call('broker.list')).items.length < agents.length) await sleep(200);
await evenkeel(`stream create kv --shards ${SHARDS} --wait-timeout 60s`);
const { addresses, shardId } = await admin.call('resolve', { name: 'kv', key: 'visits' });
admin.close();
const port = Number(addresses['kv']?.split(':')[1]) + Number(shardId.split('/')[1]);
console.log(`try: ${server.replace(/server$/, 'cli')} -p ${port} --pass ${VALKEY_PASSWORD} incr visits`);
console.log(`ready: the stream kv runs on ${server}, with its data in ${directory}`);
