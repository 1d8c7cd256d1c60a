/**
 * Runs a node, three agents and the stream `kv` on this machine. Ctrl-C ends them, and deletes their data.
 *
 *     npm run example:valkey
 */
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { AdminClient } from 'evenkeel/client';
import { startLocalCluster } from '../local-cluster.ts';

const SHARDS = 3;
const { VALKEY_SERVER, VALKEY_SECRET = randomUUID() } = process.env;
const { VALKEY_PASSWORD = 'example', GATE_PORT = '7100' } = process.env;

const server = (VALKEY_SERVER ? [VALKEY_SERVER] : ['valkey-server', 'redis-server']).find(
  (name) => spawnSync(name, ['--version']).status === 0,
);
if (server === undefined) throw new Error('install valkey-server or redis-server, or set VALKEY_SERVER');

const shared = { VALKEY_SERVER: server, VALKEY_SECRET, VALKEY_PASSWORD };
const { address, directory } = await startLocalCluster({
  agent: join(import.meta.dirname, 'agent.ts'),
  variablesOf: (agent) => ({ ...shared, GATE_PORT: `${Number(GATE_PORT) + SHARDS * agent}` }),
  stream: 'kv',
  shards: SHARDS,
});
const admin = new AdminClient({ endpoints: address });
const { addresses, shardId } = await admin.call('resolve', { name: 'kv', key: 'visits' });
admin.close();
const port = Number(addresses['kv']?.split(':')[1]) + Number(shardId.split('/')[1]);
console.log(`try: ${server.replace(/server$/, 'cli')} -p ${port} --pass ${VALKEY_PASSWORD} incr visits`);
console.log(`ready: the stream kv runs on ${server}, with its data in ${directory}`);
