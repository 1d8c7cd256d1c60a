/**
 * Runs a node, three log brokers and the stream `events` on this machine. Ctrl-C ends them, and deletes their data.
 *
 *     npm run example:log-broker
 */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { startLocalCluster } from '../local-cluster.ts';

const { LOG_SECRET = randomUUID(), LOG_PASSWORD = 'example' } = process.env;

const { directory } = await startLocalCluster({
  agent: join(import.meta.dirname, 'agent.ts'),
  variablesOf: () => ({ LOG_SECRET, LOG_PASSWORD, LOG_CLIENT_PORT: '0', LOG_PEER_PORT: '0' }),
  stream: 'events',
  shards: 6,
});
console.log(`ready: the stream events runs on three Python brokers, with its data in ${directory}`);
