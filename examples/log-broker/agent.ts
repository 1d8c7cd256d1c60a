// Puts the Python broker of one host under evenkeel. docs/guides/engines.md explains each part.
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { manageCopies, type ManagedCopies, type NewCopy } from 'evenkeel/client';
import { BrokerProcess } from './broker-process.ts';
import { createClientServer, type LogCopy } from './client-server.ts';

const { EVENKEEL_ID: id = 'h1', EVENKEEL_CLUSTER_ID: clusterId = 'dev' } = process.env;
const { EVENKEEL_DATA_DIR: directory = id, EVENKEEL_ZONE: zone, PYTHON = 'python3' } = process.env;
const { LOG_HOST = '127.0.0.1', LOG_CLIENT_PORT = '0', LOG_PEER_PORT = '0' } = process.env;
const { LOG_SECRET = '', LOG_PASSWORD = '' } = process.env;
if (LOG_SECRET === '') throw new Error('set LOG_SECRET to the same random text for all agents');
if (!/^[!-~]+$/.test(LOG_PASSWORD))
  throw new Error('set LOG_PASSWORD to the password for clients, in ASCII without spaces');
if (LOG_PASSWORD === LOG_SECRET) throw new Error('LOG_PASSWORD must differ from LOG_SECRET');

// The login depends on the cluster, so that no broker copies a shard of the same name from another cluster.
const login = createHmac('sha256', LOG_SECRET).update(clusterId).digest('hex');
const startBroker = (): BrokerProcess =>
  new BrokerProcess(PYTHON, { host: LOG_HOST, port: Number(LOG_PEER_PORT), login });
let current = startBroker();
// A host without Python, or with its port in use, should fail before the cluster gives it shards.
await current.address;
let lastHandle = 0;

/** Opens one log in the process that all copies share. */
async function open({ shard, directory, name, signal, onProgress }: NewCopy): Promise<LogCopy> {
  // When the process dies, the calls of all its copies fail, and the library opens each again. The first starts a new process.
  if (current.hasEnded) current = startBroker();
  // A copy stays with its process and its handle, so none of its calls can reach a later copy of the shard.
  const broker = current;
  const handle = ++lastHandle;
  const call = <T>(method: string, params = {}): Promise<T> => broker.call(method, { handle, ...params });
  // If the log does not close, only the end of the whole process frees its directory.
  const close = (): Promise<unknown> => call('close').catch(() => broker.kill());

  const address = await broker.address;
  try {
    await call('open', { shard, directory, name });
    for (;;) {
      const { isLoaded, bytes } = await call<{ isLoaded: boolean; bytes: number }>('load');
      signal.throwIfAborted();
      if (isLoaded) break;
      onProgress(bytes);
    }
  } catch (error) {
    await close();
    throw error;
  }

  const status = (): Promise<{ hasCaughtUp: boolean; bytes: number }> => call('status');
  return {
    address,
    position: (peer) => call('position', { peer }),
    standBy: () => call('stand_by'),
    lead: (epoch) => call('lead', { epoch }),
    async follow(leader, { signal, onProgress }) {
      await call('follow', { leader });
      for (let now = await status(); !now.hasCaughtUp; now = await status()) {
        onProgress(now.bytes);
        await sleep(20, null, { signal });
      }
    },
    progress: (awaited) => call('progress', { awaited }),
    sizeBytes: async () => (await status()).bytes,
    close,
    append: (epoch, key, value) => call('append', { epoch, key, value }),
    read: (epoch, start, key) => call('read', { epoch, start, key }),
  };
}

// The server listens first, since the host registers with its address.
let joined: ManagedCopies<LogCopy> | null = null;
const server = createClientServer(LOG_PASSWORD, () => joined).listen(Number(LOG_CLIENT_PORT), LOG_HOST);
await once(server, 'listening');
const addresses = { log: `${LOG_HOST}:${(server.address() as AddressInfo).port}` };
const host = await manageCopies({ id, clusterId, directory, zone, addresses, open });
joined = host;

if (process.env['EVENKEEL_CHECK'])
  createInterface(process.stdin).on('line', () => {
    console.log('serving', ...host.shards().map(({ shard, epoch }) => `${shard}=${epoch}`));
  });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void host.close());
process.exit((await host.stopped) === null ? 0 : 1);
