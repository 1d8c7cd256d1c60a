// A worker that answers each call with its id. Its arguments are the endpoints, its id, and its port.
// On SIGUSR2 it calls a key itself, and prints the answer.
import { createServer } from 'node:http';
import { joinCluster } from '../../../dist/src/client/index.js';

const [endpoints, id, port] = process.argv.slice(2);
const resources = { one: { shards: 1 }, two: { shards: 1 } };
const onCall = { one: () => id, two: () => id };
const worker = await joinCluster({
  id,
  endpoints,
  address: `http://127.0.0.1:${port}`,
  timeoutMs: 60_000,
  resources,
  onCall,
});
createServer().listen(Number(port), '127.0.0.1', () => console.log('listens'));
worker.exitOnSignal();
process.on('SIGUSR2', () => void worker.call('one', 'a', null, { timeoutMs: 600_000 }).then(console.log));
