/**
 * Lists with Express. Any worker takes `POST /lists/KEY` with a JSON body, and `GET /lists/KEY`. While `npm start` runs:
 *
 *     npx tsx examples/frameworks/express.ts 8001
 */
import { joinCluster } from 'evenkeel/client';
import express from 'express';
import { Journal } from '../journal.ts';

const port = Number(process.argv[2] ?? 8001);
const app = express().use(express.json());

const worker = await joinCluster({
  id: `express-${port}`,
  address: `http://127.0.0.1:${port}`,
  resources: { lists: { shards: 16 } },
  onActivate: (shard) => new Journal(shard),
});

app.all('/lists/:key', (request, response) =>
  worker.handle('lists', request.params.key, request, response, ({ state }) => {
    const { key } = request.params;
    response.json(request.method === 'POST' ? { length: state.append(key, request.body) } : state.read(key));
  }),
);

const server = app.listen(port, '127.0.0.1');

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void worker.close());
await worker.stopped.then(() => server.close());
