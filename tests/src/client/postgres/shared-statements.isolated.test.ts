import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';

// The module keeps the timers that it finds when it loads.
vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
const { SharedStatements } = await import('../../../../src/client/postgres/shared-statements.ts');

function rig() {
  const caller = new AsyncLocalStorage<number>();
  const sent: { items: number[]; context: number | undefined; answer: () => void }[] = [];
  const together = (items: number[]) =>
    new Promise((resolve) => sent.push({ items, context: caller.getStore(), answer: () => resolve(items) }));
  const shared = new SharedStatements({
    together,
    alone: (item: number) => together([item]).then(() => item),
  });
  async function inOneTurn(...items: number[]) {
    for (const item of items) void caller.run(item, () => shared.run(item));
    await turn();
  }
  return { sent, inOneTurn, statements: () => sent.map(({ items }) => items.join()) };
}

it('calls wait for nothing while fewer than four are under way', async () => {
  const { inOneTurn, statements } = rig();
  for (const items of [[1], [2, 3], [4]]) await inOneTurn(...items);
  expect(statements()).toEqual(['1', '2,3', '4']);
});

it('calls of several turns share a statement when the busy database answers, in the context of one of them', async () => {
  const { sent, inOneTurn, statements } = rig();
  for (const items of [[1, 2, 3, 4], [5], [6]]) await inOneTurn(...items);
  expect(statements()).toEqual(['1,2,3,4']);
  sent[0]!.answer();
  await turn().then(() => turn());
  expect(sent[1]).toMatchObject({ items: [5, 6], context: 5 });
});

it('a statement that never returns delays the next by 5 ms, and a full group not at all', async () => {
  const { sent, inOneTurn, statements } = rig();
  for (const items of [[1, 2, 3, 4], [5]]) await inOneTurn(...items);
  vi.advanceTimersByTime(4);
  expect(sent).toHaveLength(1);
  vi.advanceTimersByTime(1);
  expect(statements()).toEqual(['1,2,3,4', '5']);
  await inOneTurn(...Array.from({ length: 100 }, (_, n) => n));
  expect(sent).toHaveLength(3);
});
