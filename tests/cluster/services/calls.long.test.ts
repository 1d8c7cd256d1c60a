// The example of accounts as real processes. Its transfers are calls whose handlers make calls.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { until } from '../../support/processes/cluster.ts';
import { startExampleService } from '../../support/processes/example-service.ts';
import { usePostgres } from '../../support/worlds/postgres-service.ts';

const ACCOUNTS = 200;
const CALLERS = 32;
const database = usePostgres();

it('transfers go through a deploy without an error, and through kill -9 with no entry lost, doubled or halved', async (context) => {
  const { pool, env } = await database(context);
  const service = await startExampleService('postgres/accounts.ts', env);
  /** The status of each transfer, by its id. It is 0 if the connection has broken. */
  const statuses: number[] = [];
  let next = 0;
  const end = new AbortController();
  async function transfer(id: number) {
    const [from, to] = [`a${id % ACCOUNTS}`, `a${(id * 7 + (id >> 8)) % ACCOUNTS}`];
    const body = JSON.stringify({ id: String(id), from, to, amount: 1 });
    const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    statuses[id] = await fetch(`http://${service.host}/transfers`, post)
      .then((answer) => answer.text().then(() => answer.status))
      .catch(() => 0);
    await sleep(statuses[id] === 200 ? 10 : 300);
  }
  const callers = Array.from({ length: CALLERS }, async () => {
    while (!end.signal.aborted) await transfer(next++);
  });
  const answered = () => statuses.filter((status) => status === 200).length;
  const moreAnswers = (goal = answered() + 500) =>
    until('further answers', () => answered() >= goal, 120_000);

  await moreAnswers();
  await service.deploy();
  await moreAnswers();
  expect(statuses.filter((status) => status !== 200)).toEqual([]);
  await service.join();
  for (let kills = 0; kills < 2; kills++) {
    await service.kill();
    await moreAnswers();
  }
  end.abort();
  await Promise.all(callers);

  const pending = "SELECT 1 FROM evenkeel_documents WHERE json_array_length(data->'pending') > 0";
  await until('the alarms', async () => (await pool.query(pending)).rowCount === 0, 120_000);
  const { rows } = await pool.query('SELECT data FROM evenkeel_documents');
  const booked = statuses.map(() => ({ debits: 0, credits: 0 }));
  for (const { id, amount } of rows.flatMap(({ data }) => data.entries))
    booked[id]![amount < 0 ? 'debits' : 'credits']++;
  const allowed: Record<number, string[]> = { 200: ['1 1'], 503: ['0 0'] };
  const wrong = booked
    .map(({ debits, credits }, id) => ({ id, status: statuses[id]!, entries: `${debits} ${credits}` }))
    .filter(({ status, entries }) => !(allowed[status] ?? ['0 0', '1 1']).includes(entries));
  expect(wrong).toEqual([]);
  expect(new Set(statuses)).not.toContain(500);
});
