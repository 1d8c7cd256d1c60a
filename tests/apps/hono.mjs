import { setTimeout as sleep } from 'node:timers/promises';
import { joinCluster, stateByKey } from 'evenkeel/client';
import { serve } from '@hono/node-server';
import { Hono } from 'hono';
import { cors } from 'hono/cors';
import { streamSSE } from 'hono/streaming';
import { load, port, settings, save } from './store.mjs';

const worker = await joinCluster({ ...settings, ...stateByKey({ load, save }) });
const withList = (c, work) => worker.shardFor(c.env.incoming).state.use(c.req.param('key'), work);

const app = new Hono().use(cors());
app.get('/ready', (c) => c.body(null, worker.ready ? 200 : 503));
app.get('/lists/:key', (c) => withList(c, ({ items }) => c.json(items)));
app.get('/lists/:key/events', (c) =>
  streamSSE(c, async (events) => {
    for (; !events.aborted; await sleep(200)) await events.writeSSE({ data: 'tick' });
  }),
);
app.post('/lists/:key', async (c) => {
  const { item, waitMs } = await c.req.json();
  await sleep(waitMs);
  return withList(c, (list) => c.json(list.add(item)));
});

const server = serve({ fetch: app.fetch, port, hostname: '127.0.0.1' });
worker.serve(server, { resource: 'lists', key: ({ url }) => /^\/lists\/([\w-]+)/.exec(url)?.[1] });
worker.exitOnSignal();
