/**
 * Accounts in PostgreSQL, with transfers between them. Any worker takes `POST /transfers` and `GET /accounts/ID`, and calls the
 * owners of the accounts. Start it as you would start carts.ts.
 *
 * Two accounts share no transaction. So a transfer is stored with its debit, and an alarm finishes it if its handler is cut off.
 */
import { joinCluster } from 'evenkeel/client';
import { createTables, postgresStore } from 'evenkeel/postgres';
import express, { type ErrorRequestHandler } from 'express';
import pg from 'pg';

interface Transfer {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly amount: number;
}

interface Account {
  balance: number;
  /** A debit has a negative amount. */
  readonly entries: Transfer[];
  /** The transfers that are debited here, and may lack their credit. */
  pending: Transfer[];
}

type Message =
  { readonly type: 'balance' } | { readonly type: 'transfer' | 'credit'; readonly transfer: Transfer };

const RETRY_MS = 5_000;

/** Books an entry, unless the account has it already. Each message can therefore be repeated. */
function book(account: Account, entry: Transfer): boolean {
  const isSame = ({ id, from, amount }: Transfer): boolean =>
    id === entry.id && from === entry.from && amount < 0 === entry.amount < 0;
  if (account.entries.some(isSame)) return false;
  account.entries.push(entry);
  account.balance += entry.amount;
  return true;
}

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
  ...postgresStore(pool, {
    empty: (): Account => ({ balance: 0, entries: [], pending: [] }),
    onAlarm({ pending }, change): void {
      if (pending.length === 0) return;
      change.setAlarm(Date.now() + RETRY_MS);
      for (const transfer of pending)
        change.afterStore(() => worker.call('accounts', change.key, { type: 'transfer', transfer }));
    },
  }),
  onCall: {
    // The return type is written out, because TypeScript cannot infer that of a handler which uses `worker`.
    async accounts(message: Message, { key, state }): Promise<number> {
      if (message.type === 'balance') return (await state.read(key))?.balance ?? 0;
      const { type, transfer } = message;
      if (type === 'credit')
        return state.change(key, (account) => (book(account, transfer), account.balance));
      const { balance, open } = await state.change(key, (account, change) => {
        // A document that was stored without this field has no transfer under way.
        account.pending ??= [];
        if (book(account, { ...transfer, amount: -transfer.amount })) {
          account.pending.push(transfer);
          if (change.alarm === null) change.setAlarm(Date.now() + RETRY_MS);
        }
        return { balance: account.balance, open: account.pending.find(({ id }) => id === transfer.id) };
      });
      if (open === undefined) return balance;
      // The call follows the change. Inside it, two opposite transfers would wait for each other's key.
      await worker.call('accounts', open.to, { type: 'credit', transfer: open });
      await state.change(key, (account, change) => {
        account.pending = account.pending.filter(({ id }) => id !== open.id);
        if (account.pending.length === 0) change.setAlarm(null);
      });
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
  const transfer = { id, from, to, amount };
  response.json({ balance: await worker.call('accounts', from, { type: 'transfer', transfer }) });
});
// After `unavailable`, nothing is booked. After `outcome_unknown`, the caller learns the result by sending the same id again.
app.use(((error: { code?: unknown }, _request, response, next) => {
  if (error.code === 'unavailable') response.set('Retry-After', '1').sendStatus(503);
  else if (error.code === 'outcome_unknown') response.sendStatus(502);
  else next(error);
}) satisfies ErrorRequestHandler);

worker.exitOnSignal({ servers: [app.listen(port, '127.0.0.1')], onExit: () => pool.end() });
console.log(
  `try: curl -H 'content-type: application/json' -d '{"id":"t1","from":"ann","to":"bob","amount":5}' 127.0.0.1:${port}/transfers`,
);
