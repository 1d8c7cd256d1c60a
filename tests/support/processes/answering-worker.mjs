// A worker that answers each call with its id. Its arguments are the endpoints, its id, and its port.
import { createServer } from 'node:http';
import { joinCluster } from '../../../dist/src/client/index.js';

const [endpoints, id, port] = process.argv.slice(2);
const resources = { one: { shards: 1 }, two: { shards: 1 } };
const onCall = { one: () => id, two: () => id };
await joinCluster({
  id,
  endpoints,
  address: `http://127.0.0.1:${port}`,
  timeoutMs: 60_000,
  resources,
  onCall,
});
createServer().listen(Number(port), '127.0.0.1', () => console.log('listens'));
