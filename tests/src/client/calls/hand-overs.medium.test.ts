// `handOverMs` is a minute here, and a call's time limit is shorter. So a call that waits for its own hand-over fails.
import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import type { ServedShard } from '../../../../src/client/index.ts';
import { failureOf, keyIn, OF_W1, OF_W2, startCallService } from '../../../support/worlds/call-service.ts';

/** For the tests of what happens after the fence. */
const FENCE_AT_ONCE = { moveWaitMs: 0 };
const untilLeaving = ({ leaving }: Pick<ServedShard, 'leaving'>) => leaving.aborted || once(leaving, 'abort');

/** Returns a function that resolves once it has been called `count` times. */
function barrier(count: number) {
  const { promise, resolve } = Promise.withResolvers<void>();
  let left = count;
  return () => (--left === 0 && resolve(), promise);
}

it('a new call waits through a hand-over, and runs once at the next owner', async () => {
  const [begun, mayEnd] = [barrier(2), Promise.withResolvers<void>()];
  const { w1, w2, startMove } = await startCallService(async (holds, _, { id }) => {
    if (holds) await begun().then(() => mayEnd.promise);
    return id;
  }, FENCE_AT_ONCE);
  const held = w2.call('keys', OF_W1, true);
  await begun();
  await startMove(0, 'w2');
  await vi.waitFor(() => expect(w1.owns('keys', OF_W1)).toBeNull(), 60_000);
  const later = [w1.call('keys', OF_W1, false), w2.call('keys', OF_W1, false)];
  mayEnd.resolve();
  expect(await Promise.all([held, ...later])).toEqual(['w1', 'w2', 'w2']);
});

it.each([false, true])(
  'a handler calls another key of its own shard while that leaves (ordered: %s)',
  async (ordered) => {
    const begun = barrier(2);
    const { w2, startMove, errors } = await startCallService(async (next, shard, worker) => {
      if (next === null) return worker.id;
      await begun();
      await untilLeaving(shard);
      return worker.call('keys', next, null, { ordered });
    });
    const call = w2.call('keys', OF_W1, keyIn(0, 1), { ordered });
    await begun();
    await startMove(0, 'w2');
    expect({ answer: await call, errors }).toEqual({ answer: 'w1', errors: [] });
  },
);

it('the handlers of two shards that both leave call each other', async () => {
  const [begun, leaving] = [barrier(3), barrier(2)];
  const { w1, startMove, errors } = await startCallService(async (next, shard, worker) => {
    if (next === null) return 'answer';
    await begun();
    await untilLeaving(shard);
    await leaving();
    return worker.call('keys', next, null);
  });
  const calls = [w1.call('keys', OF_W1, OF_W2), w1.call('keys', OF_W2, OF_W1)];
  await begun();
  await Promise.all([startMove(0, 'w2'), startMove(1, 'w1')]);
  expect({ answers: await Promise.all(calls), errors }).toEqual({
    answers: ['answer', 'answer'],
    errors: [],
  });
});

it('a call comes back to a leaving shard by way of one that stays', async () => {
  const begun = barrier(2);
  const { w1, startMove } = await startCallService(async ([next, ...rest], { key }, worker) => {
    if (key === OF_W2)
      await begun().then(() => vi.waitFor(() => expect(w1.owns('keys', OF_W1)).toBeNull(), 60_000));
    return next === undefined ? worker.id : worker.call('keys', next, rest);
  }, FENCE_AT_ONCE);
  const call = w1.call('keys', OF_W1, [OF_W2, keyIn(0, 1)]);
  await begun();
  await startMove(0, 'w2');
  expect(await call).toBe('w1');
});

it("a later call that has the turn for which a leaving shard's work waits gets through", async () => {
  const [begun, hasTurn] = [barrier(2), barrier(2)];
  const { w1, startMove } = await startCallService(async (role, _, worker) => {
    if (role === 'last') return 'answer';
    if (role === 'early') await begun();
    await hasTurn();
    return worker.call('keys', role === 'early' ? OF_W2 : keyIn(0, 1), 'last', { ordered: true });
  }, FENCE_AT_ONCE);
  const early = w1.call('keys', OF_W1, 'early');
  await begun();
  await startMove(0, 'w2');
  await vi.waitFor(() => expect(w1.owns('keys', OF_W1)).toBeNull(), 60_000);
  const late = w1.call('keys', OF_W2, 'late', { ordered: true });
  expect(await Promise.all([early, late])).toEqual(['answer', 'answer']);
});

it('a handler that has begun after a hand-over does not prolong it with its calls', async () => {
  const [begun, mayEnd] = [barrier(2), Promise.withResolvers<void>()];
  const { w1, startMove } = await startCallService(async (role, _, worker) => {
    if (role === 'early') await begun().then(() => mayEnd.promise);
    return role === 'late' ? worker.call('keys', OF_W1, 'last') : worker.id;
  }, FENCE_AT_ONCE);
  const early = w1.call('keys', OF_W1, 'early');
  await begun();
  await startMove(0, 'w2');
  await vi.waitFor(() => expect(w1.owns('keys', OF_W1)).toBeNull(), 60_000);
  const late = w1.call('keys', OF_W2, 'late').finally(mayEnd.resolve);
  const refused = () => w1.metrics().find(({ name }) => name.endsWith('requests_refused_total'))?.value;
  await Promise.race([late, vi.waitFor(() => expect(refused()).toBeGreaterThan(0), 60_000)]);
  mayEnd.resolve();
  expect(await Promise.all([early, late])).toEqual(['w1', 'w2']);
});

it('a timer that finished work has started does not prolong a hand-over with its calls', async () => {
  const [begun, mayEnd, tick] = [barrier(2), Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let later = Promise.resolve<unknown>(null);
  const { w1, startMove } = await startCallService(async (role, _, worker) => {
    if (role === 'starts') later = tick.promise.then(() => worker.call('keys', OF_W1, 'last'));
    if (role === 'holds') await begun().then(() => mayEnd.promise);
    return worker.id;
  }, FENCE_AT_ONCE);
  await w1.call('keys', OF_W1, 'starts');
  const held = w1.call('keys', OF_W1, 'holds');
  await begun();
  await startMove(0, 'w2');
  await vi.waitFor(() => expect(w1.owns('keys', OF_W1)).toBeNull(), 60_000);
  tick.resolve();
  await Promise.race([later, sleep(100)]);
  mayEnd.resolve();
  expect(await Promise.all([held, later])).toEqual(['w1', 'w2']);
});

it('the last worker finishes a call to an idle shard while it closes', async () => {
  const begun = barrier(2);
  const { w1, w2, errors } = await startCallService(async (next, shard, worker) => {
    if (next === null) return 'answer';
    await begun();
    await untilLeaving(shard);
    return worker.call('keys', next, null);
  });
  await w2.close();
  const call = w1.call('keys', OF_W1, OF_W2);
  await Promise.all([begun(), w1.call('keys', OF_W2, null)]);
  await w1.close();
  expect({ answer: await call, errors }).toEqual({ answer: 'answer', errors: [] });
});

it.each([0, 1_500])(
  'when all workers stop, an idle one takes a call that a handler makes after %i ms',
  async (ms) => {
    const begun = barrier(2);
    const { w1, w2, errors } = await startCallService(async (next, shard, worker) => {
      if (next === null) return 'answer';
      await begun();
      await untilLeaving(shard);
      await sleep(ms);
      return worker.call('keys', next, null);
    });
    const call = w1.call('keys', OF_W1, OF_W2);
    await begun();
    await Promise.all([w1.close(), w2.close()]);
    expect({ answer: await call, errors }).toEqual({ answer: 'answer', errors: [] });
  },
);

it('at the last stop, an idle shard is saved although a slow handler still runs', async () => {
  const [begun, saved] = [barrier(2), Promise.withResolvers<void>()];
  let isLast = false;
  const { w1, w2 } = await startCallService(
    (holds) => holds && begun().then(() => saved.promise.then(() => 'answer')),
    { onDeactivate: ({ shard }) => isLast && shard === 1 && saved.resolve() },
  );
  await w2.close();
  const call = w1.call('keys', OF_W1, true);
  await Promise.all([begun(), w1.call('keys', OF_W2, false)]);
  isLast = true;
  await w1.close();
  expect(await call).toBe('answer');
});

it('a route calls its own leaving shard from a listener of its body', async () => {
  const { w1, startMove } = await startCallService((_, __, { id }) => id);
  const begun = Promise.withResolvers<ServedShard>();
  w1.server.on('request', (request, response) => {
    begun.resolve(w1.shardFor(request));
    request.resume().on('end', () => {
      w1.call('keys', keyIn(0, 1), null).then(
        (id) => response.end(id),
        ({ code }) => response.end(code),
      );
    });
  });
  w1.serve(w1.server, { resource: 'keys', key: () => OF_W1 });
  const sent = httpRequest(w1.address, { method: 'POST', agent: false });
  sent.write('begins');
  const shard = await begun.promise;
  await startMove(0, 'w2');
  await untilLeaving(shard);
  const [answer] = (await once(sent.end(), 'response')) as [IncomingMessage];
  expect(await text(answer)).toBe('w1');
});

it('onShard calls its own shard while that leaves', async () => {
  const answers: unknown[] = [];
  const { cluster, start } = await startCallService((_, __, { id }) => id);
  const w3 = await start('w3', {
    async onShard({ shard, signal }) {
      await untilLeaving({ leaving: signal });
      answers.push(await failureOf(w3.call('keys', keyIn(shard), null)));
    },
  });
  await cluster.move('keys', 0, 'w3');
  await cluster.move('keys', 0, 'w1');
  expect(answers[0]).toEqual({ value: 'w3' });
});

it('a handler that outlasts the hand-over gives outcome_unknown, and only an idempotent call runs again', async () => {
  const begun = barrier(3);
  const { w2, startMove } = await startCallService(
    (_, __, { id }) => (id === 'w1' ? begun().then(() => new Promise(() => {})) : id),
    { handOverMs: 50, ...FENCE_AT_ONCE },
  );
  const calls = [false, true].map((idempotent) => failureOf(w2.call('keys', OF_W1, null, { idempotent })));
  await begun();
  await startMove(0, 'w2');
  expect(await Promise.all(calls)).toEqual([
    { code: 'outcome_unknown', reason: 'shard_left' },
    { value: 'w2' },
  ]);
});

it('a worker that has closed still calls the others, and then holds no connection', async () => {
  const { w1, w2 } = await startCallService((_, __, { id }) => id);
  await w1.call('keys', OF_W2, null);
  await w1.close();
  expect([await w1.call('keys', OF_W1, null), await w1.call('keys', OF_W2, null)]).toEqual(['w2', 'w2']);
  await vi.waitFor(() => expect(w1.sockets.size + w2.sockets.size).toBe(0), 60_000);
});
