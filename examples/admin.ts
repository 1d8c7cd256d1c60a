/**
 * An admin script: creates a stream, waits until every shard is served, and prints where the leaders are.
 *
 *     node admin.js payments 127.0.0.1:7401,127.0.0.1:7402
 */
import { setTimeout } from 'node:timers/promises';
import { AdminClient, EvenkeelError } from 'evenkeel/client';

const [name = 'payments', endpoints] = process.argv.slice(2);
const client = new AdminClient({ endpoints });

try {
  await client.call('resource.create', { name, shards: 6 });
} catch (error) {
  if (!(error instanceof EvenkeelError) || error.code !== 'already_exists') throw error;
}
for (;;) {
  const { items } = await client.call('shard.list', { kind: 'stream', resource: name });
  const served = items.filter(({ state }) => state === 'active').length;
  console.log(`${served} of 6 shards are served`);
  if (served === 6) break;
  await setTimeout(1_000);
}
const { leaders } = await client.call('placement.levels');
console.log(`leaders per broker: ${JSON.stringify(leaders[`stream:${name}`])}`);
client.close();
