/**
 * Lists with Fastify. Any worker takes `POST /lists/KEY` with a JSON body, and `GET /lists/KEY`. While `npm start` runs:
 *
 *     node examples/frameworks/fastify.ts 8001
 */
import { joinCluster, stateByKey } from 'evenkeel/client';
import Fastify from 'fastify';
import { checkJournals, Journal } from '../journal.ts';

const port = Number(process.argv[2] ?? 8001);
const app = Fastify();

function listIn(url: string): string | null {
  return decodeURIComponent(/^\/lists\/([^/?]+)/.exec(url)?.[1] ?? '') || null;
}

function answer(list: Journal<unknown>, method: string, body: unknown): unknown {
  return method === 'POST' ? { length: list.append(body) } : list.items;
}

const worker = await joinCluster({
  id: `fastify-${port}`,
  address: `http://127.0.0.1:${port}`,
  resources: { lists: { shards: 256 } },
  ...stateByKey({ load: (key) => new Journal('lists', key) }),
  check: checkJournals,
});

app.all('/lists/:key', (request) => {
  const { key, state } = worker.shardFor(request);
  return state.use(key, (list) => answer(list, request.method, request.body));
});

worker.serve(app.server, { resource: 'lists', key: ({ url }) => listIn(url) });
worker.exitOnSignal();
await app.listen({ port, host: '127.0.0.1' });
