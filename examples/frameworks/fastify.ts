/**
 * Lists with Fastify. Any worker takes `POST /lists/KEY` with a JSON body, and `GET /lists/KEY`. While `npm start` runs:
 *
 *     npx tsx examples/frameworks/fastify.ts 8001
 */
import { joinCluster } from 'evenkeel/client';
import Fastify from 'fastify';
import { Journal } from '../journal.ts';

const port = Number(process.argv[2] ?? 8001);
// Other workers may still pass a request on while this one closes.
const app = Fastify({ return503OnClosing: false });

function serve(lists: Journal<unknown>, method: string, key: string, body: unknown): unknown {
  return method === 'POST' ? { length: lists.append(key, body) } : lists.read(key);
}

const worker = await joinCluster({
  id: `fastify-${port}`,
  address: `http://127.0.0.1:${port}`,
  resources: { lists: { shards: 16 } },
  onActivate: (shard) => new Journal(shard),
});

app.all<{ Params: { key: string } }>('/lists/:key', ({ raw, method, params: { key }, body }, reply) =>
  worker.handle('lists', key, raw, reply.raw, ({ state }) => serve(state, method, key, body), { body }),
);

await app.listen({ port, host: '127.0.0.1' });

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void worker.close());
await worker.stopped.then(() => app.close());
