import { once } from 'node:events';
import { expect, it, vi } from 'vitest';
import { OF_W1, OF_W2, startCallService } from '../../../support/worlds/call-service.ts';

it('a call that was held back begins on the next owner, although the hand-over still waits for onShard', async () => {
  const { w1, w2, startMove } = await startCallService((_message, _shard, worker) => worker === w2, {
    onShard: ({ signal }) => once(signal, 'abort'),
  });
  const mayEnd = Promise.withResolvers<void>();
  let answer: Promise<unknown> | undefined;
  const held = w1.run('keys', OF_W1, async ({ leaving }) => {
    await once(leaving, 'abort');
    await mayEnd.promise;
  });
  const outside = w1.run('keys', OF_W1, ({ leaving }) => once(leaving, 'abort'));
  await startMove(0, 'w2');
  await outside;
  // The calls of w1 arrive at once, so this one is certain to meet the hold. Its ticket is drawn in the shard of w2.
  await w2.run('keys', OF_W2, () => void (answer = w1.call('keys', OF_W1, null)));
  mayEnd.resolve();
  await held;

  expect(await answer).toBe(true);
});

it('background work that awaits a call to its own shard delays no move', async () => {
  const armed = Promise.withResolvers<void>();
  let calls = 0;
  const { cluster, w1 } = await startCallService(
    () => new Promise((resolve) => setTimeout(resolve, 5 + (++calls % 5))),
    {
      async onShard({ shard, signal }) {
        if (shard === 1) return;
        const loop = async () => {
          await Promise.race([armed.promise, once(signal, 'abort')]);
          while (!signal.aborted && w1.owns('keys', OF_W1) !== null) await w1.call('keys', OF_W1, null);
        };
        await Promise.all([loop(), loop(), loop()]);
      },
    },
  );
  armed.resolve();
  await vi.waitUntil(() => calls > 10, 60_000);
  await cluster.move('keys', 0, 'w2');

  expect(w1.metrics().find(({ name }) => name.endsWith('hand_over_timeouts_total'))?.value).toBe(0);
});

it('a stopping worker whose shards have left does not wait for the work of another', async () => {
  const { cluster, w1, w2, start } = await startCallService(() => 1, { stopWaitMs: 600_000 });
  await start('w3');
  await cluster.move('keys', 0, 'w1');
  await cluster.move('keys', 1, 'w2');
  const mayEnd = Promise.withResolvers<void>();
  const long = w1.run('keys', OF_W1, ({ signal }) => mayEnd.promise.then(() => signal.aborted));
  const closed = w1.close();
  await w2.close();
  mayEnd.resolve();
  await closed;

  expect(await long).toBe(false);
});
