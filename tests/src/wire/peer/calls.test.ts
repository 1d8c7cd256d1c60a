import { expect, test } from 'vitest';
import { MAX_CALL_BYTES } from '../../../../src/node/index.ts';
import { OutgoingCalls } from '../../../../src/wire/peer/calls.ts';
import type { RequestFrame } from '../../../../src/wire/peer/codec.ts';
import { outcomeOf } from '../../../raft/support/outcome.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

function calling() {
  const clock = new VirtualClock();
  const calls = new OutgoingCalls(clock, 'b');
  const sent: RequestFrame[] = [];
  const start = (deadlineMs = 100, bytes = 0) =>
    calls.start(
      { method: 'any', params: new Uint8Array(bytes), deadlineMs },
      (frame) => void sent.push(frame),
    );
  const answer = (id: number): boolean => calls.settle({ kind: 'answer', id, result: Uint8Array.of(id) });
  return { clock, calls, sent, start, answer };
}

test('each call gets its own answer, once, and its timer is cancelled', async () => {
  const { clock, start, answer } = calling();
  let cancelled = 0;
  clock.clearTimeout = () => void cancelled++;
  const results = Promise.all([start(), start()]);
  expect([[2, 2, 3, 1].map(answer), cancelled]).toEqual([[true, false, false, true], 2]);
  expect(await results).toEqual([Uint8Array.of(1), Uint8Array.of(2)]);
});

test('a call tells its deadline in whole ms, ends exactly then, and takes no later answer', async () => {
  const { clock, sent, start, answer } = calling();
  const outcome = outcomeOf(start(99.25));
  await clock.advance(99);
  expect([sent[0]?.deadlineMs, outcome.now]).toEqual([100, 'open']);
  await clock.advance(0.25);
  expect([outcome.now, answer(1)]).toEqual(['deadline_exceeded', false]);
});

test('a lost connection ends all calls with an unknown outcome, and their ids are not used again', async () => {
  const { calls, sent, start } = calling();
  const ends = Promise.allSettled([start(), start()]);
  calls.lose();
  expect(await ends).toMatchObject(
    [1, 2].map(() => ({ reason: { code: 'outcome_unknown', data: { outcome: 'unknown' } } })),
  );
  outcomeOf(start());
  expect(sent.map(({ id }) => id)).toEqual([1, 2, 3]);
});

test('parameters may have exactly the largest size', async () => {
  const { sent, start } = calling();
  outcomeOf(start(100, MAX_CALL_BYTES));
  await expect(start(100, MAX_CALL_BYTES + 1)).rejects.toMatchObject({ code: 'limit_exceeded' });
  expect(sent).toHaveLength(1);
});

test.each([
  ['of_a_newer_release', '{"a":1}', 'internal', ['a']],
  ['constructor', '[1]', 'internal', []],
  ['stale', '"text"', 'stale', []],
  ['stale', '{', 'stale', []],
  ['stale', '{"__proto__":{},"a":1}', 'stale', ['a']],
])(
  'a failure with the code %s and the data %s keeps only what is safe',
  async (code, data, expected, keys) => {
    const { calls, start } = calling();
    const call = start().catch((error: { code: string; data: object }) => [
      error.code,
      Object.keys(error.data),
    ]);
    calls.settle({ kind: 'failure', id: 1, code, message: '', data });
    expect(await call).toEqual([expected, keys]);
  },
);
