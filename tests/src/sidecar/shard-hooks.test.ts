import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { ShardHooks } from '../../../src/sidecar/shard-hooks.ts';

const { signal } = new AbortController();

/** A program whose hooks answer when the test says so. */
function setUp() {
  const calls: string[] = [];
  const waiting: ((status: number) => void)[] = [];
  const lost: Error[] = [];
  const hooks = new ShardHooks({
    lose: (cause) => lost.push(cause),
    call(hook, headers) {
      calls.push([hook, ...Object.values(headers)].join(' '));
      return new Promise((resolve) => waiting.push((status) => resolve({ status, text: '' })));
    },
  });
  const answer = async (...statuses: number[]) => {
    for (const status of statuses) {
      await nextTurn();
      expect(waiting, 'the open hooks').toHaveLength(1);
      waiting.shift()!(status);
    }
    await nextTurn();
  };
  return { hooks, calls, lost, answer };
}

it('a late open is closed before the next one, and its own close then does nothing', async () => {
  const { hooks, calls, answer } = setUp();
  const late = hooks.open({ shard: 3, epoch: 1, signal });
  const next = hooks.open({ shard: 3, epoch: 2, signal });
  const closed = late.then((state) => hooks.close(state));
  await answer(200, 200, 200);
  await Promise.all([next, closed]);
  expect(calls).toEqual(['open 3 1', 'close 3 1', 'open 3 2']);
});

it('a shard stays closed to a new owner until the program has forgotten the failed one', async () => {
  const { hooks, calls, lost, answer } = setUp();
  const outcomes = Promise.allSettled([1, 2, 3].map((epoch) => hooks.open({ shard: 0, epoch, signal })));
  await answer(500, 500, 500, 200, 200);
  expect((await outcomes).map(({ status }) => status)).toEqual(['rejected', 'rejected', 'fulfilled']);
  expect(calls).toEqual(['open 0 1', 'close 0 1', 'close 0 1', 'close 0 1', 'open 0 3']);
  expect(lost).toEqual([]);
});
