/**
 * Accounts in PostgreSQL, with transfers between them. Any worker takes `POST /transfers` and `GET /accounts/ID`, and calls the
 * owners of the accounts. Start it as you would start carts.ts.
 */
import { joinCluster } from 'evenkeel/client';
import { createTables, postgresStore } from 'evenkeel/postgres';
import express, { type ErrorRequestHandler } from 'express';
import pg from 'pg';

interface Entry {
  readonly id: string;
  readonly amount: number;
}

type Message =
  | { readonly type: 'balance' }
  | ({ readonly type: 'credit' } & Entry)
  | ({ readonly type: 'transfer'; readonly to: string } & Entry);

const port = Number(process.argv[2] ?? 8701);
const pool = new pg.Pool({
  connectionTimeoutMillis: 10_000,
  statement_timeout: 8_000,
  query_timeout: 10_000,
});
pool.on('error', (error) => console.error(`an idle connection has broken: ${error.message}`));
await createTables(pool);

const worker = await joinCluster({
  id: `accounts-${port}`,
  address: `http://127.0.0.1:${port}`,
  resources: { accounts: { shards: 16 } },
  ...postgresStore(pool, { empty: () => ({ balance: 0, entries: [] as Entry[] }) }),
  onCall: {
    // The return type is written out, because TypeScript cannot infer that of a handler which uses `worker`.
    async accounts(message: Message, { key, state }): Promise<number> {
      if (message.type === 'balance') return (await state.read(key))?.balance ?? 0;
      const { id } = message;
      const book = (amount: number): Promise<number> =>
        state.change(key, (account) => {
          account.entries.push({ id, amount });
          return (account.balance += amount);
        });
      if (message.type === 'credit') return book(message.amount);
      const balance = await book(-message.amount);
      // The call follows the change. Inside it, two opposite transfers would wait for each other's key.
      await worker.call('accounts', message.to, { type: 'credit', id, amount: message.amount });
      return balance;
    },
  },
});

const app = express();
app.get('/readyz', (_, response) => response.sendStatus(worker.ready ? 200 : 503));
app.get('/accounts/:id', async ({ params }, response) => {
  response.json({ balance: await worker.call('accounts', params.id, { type: 'balance' }) });
});
app.post('/transfers', express.json(), async ({ body }, response) => {
  const { id, from, to, amount } = (body ?? {}) as Record<string, unknown>;
  const areTexts = typeof id === 'string' && typeof from === 'string' && typeof to === 'string';
  if (!areTexts || typeof amount !== 'number' || amount <= 0) return void response.sendStatus(400);
  response.json({ balance: await worker.call('accounts', from, { type: 'transfer', id, to, amount }) });
});
// After `unavailable`, nothing is booked, so the caller may try again.
app.use(((error: { code?: unknown }, _request, response, next) => {
  if (error.code === 'unavailable') response.set('Retry-After', '1').sendStatus(503);
  else if (error.code === 'outcome_unknown') response.sendStatus(502);
  else next(error);
}) satisfies ErrorRequestHandler);

worker.exitOnSignal({ servers: [app.listen(port, '127.0.0.1')], onExit: () => pool.end() });
console.log(
  `try: curl -H 'content-type: application/json' -d '{"id":"t1","from":"ann","to":"bob","amount":5}' 127.0.0.1:${port}/transfers`,
);
