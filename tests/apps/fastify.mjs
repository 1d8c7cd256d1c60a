import { PassThrough } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { joinCluster, stateByKey } from 'evenkeel/client';
import Fastify from 'fastify';
import { load, port, settings, save } from './store.mjs';

const worker = await joinCluster({ ...settings, ...stateByKey({ load, save }) });
const withList = (request, work) => worker.shardFor(request).state.use(request.params.key, work);

const app = Fastify();
app.get('/ready', (_, reply) => reply.code(worker.ready ? 200 : 503).send());
app.get('/lists/:key', (request) => withList(request, ({ items }) => items));
app.get('/lists/:key/events', (_, reply) => {
  const events = new PassThrough();
  const timer = setInterval(() => events.write('data: tick\n\n'), 200);
  return reply.type('text/event-stream').send(events.on('close', () => clearInterval(timer)));
});
app.post('/lists/:key', (request) =>
  sleep(request.body.waitMs).then(() => withList(request, (list) => list.add(request.body.item))),
);

worker.serve(app.server, { resource: 'lists', key: ({ url }) => /^\/lists\/([\w-]+)/.exec(url)?.[1] });
worker.exitOnSignal();
await app.listen({ port, host: '127.0.0.1' });
