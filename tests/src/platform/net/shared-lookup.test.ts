import { afterEach, expect, test, vi } from 'vitest';
import { createSharedLookup, LOOKUP_PATIENCE_MS } from '../../../../src/platform/net/shared-lookup.ts';

afterEach(() => vi.useRealTimers());

const at = (address) => [{ address, family: 4 }];

function resolver() {
  const queries = [];
  const lookup = createSharedLookup(() => new Promise((answer, fail) => queries.push({ answer, fail })));
  const dial = () =>
    new Promise((done) => lookup('n1', {}, (error, address) => done(error?.code ?? address)));
  return { queries, dial };
}

test('dials share a query, and use the last answer while the resolver is slow', async () => {
  vi.useFakeTimers();
  const { queries, dial } = resolver();
  const first = [dial(), dial()];
  queries[0].answer(at('10.0.0.1'));
  expect([await Promise.all(first), queries.length]).toEqual([['10.0.0.1', '10.0.0.1'], 1]);
  const slow = dial();
  await vi.advanceTimersByTimeAsync(LOOKUP_PATIENCE_MS);
  expect(await slow).toBe('10.0.0.1');
  const moved = dial();
  queries[1].answer(at('10.0.0.2'));
  expect(await moved).toBe('10.0.0.2');
});

test('the last answer outlasts a resolver that is down, but not the removal of the name', async () => {
  const { queries, dial } = resolver();
  const outcomes = [];
  for (const code of [null, 'EAI_AGAIN', 'ENOTFOUND', 'EAI_AGAIN']) {
    const dialed = dial();
    if (code === null) queries.pop().answer(at('10.0.0.1'));
    else queries.pop().fail({ code });
    outcomes.push(await dialed);
  }
  expect(outcomes).toEqual(['10.0.0.1', '10.0.0.1', 'ENOTFOUND', 'EAI_AGAIN']);
});
