/**
 * Counts on the counter service until Ctrl-C. Stop and start workers meanwhile: no request fails, and no count is lost.
 *
 *     node client.js
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { connectRouter } from 'evenkeel/client';

const router = await connectRouter({ resources: ['counters'] });
const running = new AbortController();
process.once('SIGINT', () => running.abort());

for (let request = 0; !running.signal.aborted; request++) {
  const key = `visitor-${request % 50}`;
  const answer = await router.send('counters', key, ({ address }, signal) =>
    fetch(`${address}/${encodeURIComponent(key)}`, { method: 'POST', signal }),
  );
  console.log(key, await answer.text(), `from ${router.route('counters', key)?.leader ?? 'its last owner'}`);
  await sleep(10);
}
router.close();
