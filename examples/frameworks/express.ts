/**
 * Lists with Express. Any worker takes `POST /lists/KEY` with a JSON body, and `GET /lists/KEY`. While `npm start` runs:
 *
 *     node examples/frameworks/express.ts 8001
 */
import { joinCluster, stateByKey } from 'evenkeel/client';
import express from 'express';
import { checkJournals, Journal } from '../journal.ts';

const port = Number(process.argv[2] ?? 8001);
const app = express().use(express.json());

function listIn(url: string): string | null {
  return decodeURIComponent(/^\/lists\/([^/?]+)/.exec(url)?.[1] ?? '') || null;
}

function answer(list: Journal<unknown>, method: string, body: unknown): unknown {
  return method === 'POST' ? { length: list.append(body) } : list.items;
}

const worker = await joinCluster({
  id: `express-${port}`,
  address: `http://127.0.0.1:${port}`,
  resources: { lists: { shards: 256 } },
  ...stateByKey({ load: (key) => new Journal('lists', key) }),
  check: checkJournals,
});

app.all('/lists/:key', (request, response) => {
  const { key, state } = worker.shardFor(request);
  return state.use(key, (list) => response.json(answer(list, request.method, request.body)));
});

const server = app.listen(port, '127.0.0.1');
worker.serve(server, { resource: 'lists', key: ({ url }) => listIn(url) });
worker.exitOnSignal();
