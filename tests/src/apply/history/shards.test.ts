import { expect, it } from 'vitest';
import { stepFacts, syncFacts } from '../../../../src/apply/history/shards.ts';
import type { PlacementRow } from '../../../../src/command/index.ts';
import { assignment, decided, staged } from '../../../support/rows.ts';
import { Harness } from '../harness.ts';

const ROW = { ...new Harness().row({ next: decided(['b1']) }), step: 'stage', from: 'b1', to: 'b3' } as const;
const told = (over: Partial<PlacementRow>, boundFor?: string) =>
  [...stepFacts({ ...ROW, ...over }, boundFor)].map(
    ({ event, brokers, detail }) => `${event} ${brokers?.join()} ${detail?.[0]}`,
  );

it.each<[string, Partial<PlacementRow>, string | undefined, string[]]>([
  ['a fence is left out', { step: 'fence' }, 'b3', []],
  ['a seat finishes a move', { step: 'seat', drops: 'b1' }, 'b3', ['move_finished b1,b3 move']],
  ['a leader move says that it copies', { copies: true }, undefined, ['move_started b1,b3 copyingMove']],
  [
    'a leader move that drops a copy need not say so',
    { copies: true, drops: 'b1' },
    undefined,
    ['move_started b1,b3 move'],
  ],
  ['a first move by hand cancels nothing', { rule: 'operator' }, undefined, ['move_started b1,b3 move']],
  [
    'the move of a copy need not say so',
    { copies: true, role: 'follower' },
    undefined,
    ['move_started b1,b3 move'],
  ],
  [
    'a replaced move is cancelled first',
    { rule: 'operator' },
    'b2',
    ['move_cancelled b2 replaced', 'move_started b1,b3 move'],
  ],
  ['a cancellation is told once', { rule: 'operator', step: 'abandon' }, 'b3', ['move_cancelled b1,b3 move']],
])('in the history, %s', (_, over, boundFor, facts) => {
  expect(told(over, boundFor)).toEqual(facts);
});

it('the history leaves out that the destination of a move comes into sync', () => {
  const row = assignment('stream:s/0', ['b1', 'b2', 'b3'], { inSync: ['b1'], move: staged() });
  expect([...syncFacts(row, row.replicas)]).toMatchObject([{ event: 'in_sync', brokers: ['b3'] }]);
});
