// The example of carts as real processes, while they and their database fail.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { checkLinearizable, type Model, type Operation } from '../../../sim/checks/linearizability.ts';
import { until } from '../../support/processes/cluster.ts';
import { startExampleService } from '../../support/processes/example-service.ts';
import { usePostgres } from '../../support/worlds/postgres-service.ts';

/** The input is the item to add, or `null` for a read. The output is the items of the cart. */
type Call = Operation<number | null, number[]>;

const CART: Model<number[], Call['input'], number[]> = {
  initial: [],
  step(items, item, output) {
    const state = item === null ? items : [...items, item];
    return output === null || output.join() === state.join() ? { state } : undefined;
  },
  stateKey: (items) => items.join(),
  describe: (item, output) => `${item ?? 'read'} → ${output?.slice(-3).join() ?? '?'}`,
};
const KEYS = Array.from({ length: 24 }, (_, n) => `k${n}`);
const CALLERS = 12;
/** These further callers all use the first key at the same moment, so that its changes share writes. */
const HOT_CALLERS = 5;
const database = usePostgres();

it('through a deploy, kill -9 and crashes of the database, no change is lost or doubled, and the history is linearizable', async (context) => {
  const { postgres, pool, env } = await database(context);
  const service = await startExampleService('postgres/carts.ts', env);
  const history: Call[] = [];
  let next = 0;
  const end = new AbortController();
  async function call(client: string, key: string, input: Call['input']) {
    const calledAt = performance.now();
    const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: `[${input}]` };
    const output = await fetch(`http://${service.host}/carts/${key}`, input === null ? {} : post)
      .then(async (answer) => (answer.ok ? ((await answer.json()).items.flat() as number[]) : null))
      .catch(() => null);
    history.push({ client, key, input, calledAt, returned: output && { at: performance.now(), output } });
    await sleep(output === null ? 300 : 30);
  }
  const callers = Array.from({ length: CALLERS }, async (_, client) => {
    while (!end.signal.aborted)
      await call(`c${client}`, KEYS[(++next >> 2) % KEYS.length]!, next % 3 === 0 ? null : next);
  });
  async function callHotKey() {
    const hot = (client: number) => call(`hot${client}`, KEYS[0]!, ++next % 3 === 0 ? null : next);
    while (!end.signal.aborted)
      await Promise.all(Array.from({ length: HOT_CALLERS }, (_, client) => hot(client)));
  }
  callers.push(callHotKey());
  const answered = () => history.filter(({ returned }) => returned !== null).length;
  const moreAnswers = (goal = answered() + 300) =>
    until('further answers', () => answered() >= goal, 120_000);

  await moreAnswers();
  await service.deploy();
  await moreAnswers();
  expect(history.filter(({ returned }) => returned === null)).toEqual([]);
  await service.join();
  for (const trouble of [
    () => postgres.crash().then(() => postgres.start()),
    () => service.kill(),
    () => Promise.all([postgres.pause(12_000), service.kill()]),
    () => postgres.crash().then(() => postgres.start()),
  ]) {
    await trouble();
    await moreAnswers();
  }
  end.abort();
  await Promise.all(callers);

  for (const key of KEYS) {
    const { rows } = await pool.query('SELECT data FROM evenkeel_documents WHERE key = $1', [key]);
    const now = performance.now();
    history.push({
      client: 'database',
      key,
      input: null,
      calledAt: now,
      returned: { at: now, output: rows[0].data.items.flat() },
    });
  }
  const stored = new Set(history.slice(-KEYS.length).flatMap(({ returned }) => returned!.output));
  // A call without an answer that the database lacks has had no effect. Leaving those out keeps the search short.
  const effective = history.filter(({ input, returned }) => returned !== null || stored.has(input ?? -1));
  expect(checkLinearizable(effective, CART)).toMatchObject({ ok: true });
});
