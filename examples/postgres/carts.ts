/**
 * Carts in PostgreSQL, which are deleted a day after their last change. Any worker takes `POST /carts/ID` with a JSON body,
 * `GET /carts/ID` and `DELETE /carts/ID`. In two terminals:
 *
 *     npm start
 *     PGHOST=127.0.0.1 PGUSER=postgres PGPASSWORD=secret node examples/postgres/carts.ts 8701
 *
 * Any PostgreSQL from version 13 on will do. This starts one:
 *
 *     docker run --rm -d -p 127.0.0.1:5432:5432 -e POSTGRES_PASSWORD=secret postgres:17
 */
import { joinCluster } from 'evenkeel/client';
import { createTables, postgresStore } from 'evenkeel/postgres';
import express, { type ErrorRequestHandler } from 'express';
import pg from 'pg';

const DAY_MS = 86_400_000;

const port = Number(process.argv[2] ?? 8701);
const pool = new pg.Pool({
  connectionTimeoutMillis: 10_000,
  statement_timeout: 8_000,
  query_timeout: 10_000,
});
pool.on('error', (error) => console.error(`an idle connection has broken: ${error.message}`));
await createTables(pool);

const worker = await joinCluster({
  id: `carts-${port}`,
  address: `http://127.0.0.1:${port}`,
  resources: { carts: { shards: 256 } },
  ...postgresStore(pool, {
    empty: () => ({ items: [] as unknown[] }),
    onAlarm: (_cart, change) => change.delete(),
  }),
});

const app = express();
app.get('/readyz', (_, response) => response.sendStatus(worker.ready ? 200 : 503));
app.get('/carts/:id', async (request, response) => {
  const { key, state } = worker.shardFor(request);
  response.json((await state.read(key)) ?? { items: [] });
});
app.post('/carts/:id', express.json(), async (request, response) => {
  const { key, state } = worker.shardFor(request);
  const changed = await state.change(key, (cart, change) => {
    cart.items.push(request.body);
    change.setAlarm(Date.now() + DAY_MS);
    return cart;
  });
  response.json(changed);
});
app.delete('/carts/:id', async (request, response) => {
  const { key, state } = worker.shardFor(request);
  response.sendStatus((await state.delete(key)) ? 204 : 404);
});
// A change that is refused with one of these codes is not stored, so the caller may try again.
app.use(((error: { code?: unknown }, _request, response, next) => {
  if (error.code !== 'overloaded' && error.code !== 'unavailable') return next(error);
  response.set('Retry-After', '1').sendStatus(503);
}) satisfies ErrorRequestHandler);

function keyOf({ url }: { url: string }): string | undefined {
  const id = /^\/carts\/([^/?]+)/.exec(url)?.[1];
  return id && decodeURIComponent(id);
}

worker.serve(app.listen(port, '127.0.0.1'), { resource: 'carts', key: keyOf });
worker.exitOnSignal({ onExit: () => pool.end() });
console.log(`try: curl -H 'content-type: application/json' -d '{"item":"tea"}' 127.0.0.1:${port}/carts/ann`);
