/**
 * Counts on the stream `kv` until Ctrl-C. Stop, freeze and kill agents meanwhile: no acknowledged count is lost.
 *
 *     npx tsx examples/valkey/client.ts
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { connectRouter } from 'evenkeel/client';

const router = await connectRouter({ resources: ['kv'], copies: true });

/** Sends a command to the gate of the agent that leads its key. After an error, a write may or may not have happened. */
async function call(verb: string, key: string, ...values: string[]): Promise<unknown> {
  const response = await router.send('kv', key, ({ address, shardId }, signal) =>
    fetch(`${address}/${shardId}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify([verb, key, ...values]),
      signal,
    }),
  );
  const { result, error } = (await response.json()) as { result?: unknown; error?: string };
  if (error !== undefined) throw new Error(error);
  return result;
}

for (let request = 0; ; request++) {
  const key = `visitor-${request % 10}`;
  const count = await call('INCR', key).catch(String);
  const { leader, followers = [] } = router.route('kv', key) ?? {};
  console.log(key, count, 'on', leader, 'and', ...followers.map(({ broker }) => broker));
  await sleep(200);
}
