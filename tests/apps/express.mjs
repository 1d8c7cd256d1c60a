import { setTimeout as sleep } from 'node:timers/promises';
import { joinCluster, stateByKey } from 'evenkeel/client';
import express from 'express';
import session from 'express-session';
import { body } from 'express-validator';
import multer from 'multer';
import { load, port, read, settings, save, write } from './store.mjs';

class Sessions extends session.Store {
  get = (id, done) => done(null, read(id));
  set = (id, value, done) => done(write(id, value));
  destroy = (id, done) => done(write(id, null));
}

const worker = await joinCluster({ ...settings, ...stateByKey({ load, save }) });
const withList = (request, work) => worker.shardFor(request).state.use(request.params.key, work);

const app = express();
app.get('/ready', (_, response) => response.sendStatus(worker.ready ? 200 : 503));
app.use(session({ secret: 'test', store: new Sessions(), resave: false, saveUninitialized: false }));
app.use(express.json(), multer().single('file'));
app.use(
  body('price')
    .optional()
    .customSanitizer((price) => price * 100),
);
app.get('/lists/:key', (request, response) => withList(request, ({ items }) => response.json(items)));
app.get('/lists/:key/events', (_, response) => {
  response.type('text/event-stream').flushHeaders();
  const timer = setInterval(() => response.write('data: tick\n\n'), 200);
  response.on('close', () => clearInterval(timer));
});
app.post('/lists/:key/price', (request, response) => {
  request.session.views = (request.session.views ?? 0) + 1;
  response.json({ price: request.body.price, views: request.session.views });
});
app.post('/lists/:key', (request, response) =>
  sleep(request.body.waitMs).then(() =>
    withList(request, (list) => response.json(list.add(request.body.item))),
  ),
);

const server = app.listen(port, '127.0.0.1');
worker.serve(server, { resource: 'lists', key: ({ url }) => /^\/lists\/([\w-]+)/.exec(url)?.[1] });
worker.exitOnSignal();
