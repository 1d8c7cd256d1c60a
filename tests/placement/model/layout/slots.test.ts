import { expect, it } from 'vitest';
import { DEFAULT_POLICY, MoveSlots, type SlotUse } from '../../../../placement/model/index.ts';
import { policy } from '../../support/rows.ts';

const copy = (from: string | null, to: string) => ({ copied: true, from, to });
const HAND_OVER = { copied: false, from: 'a', to: 'b' };

function slotsWith(...moves: SlotUse[]): MoveSlots {
  const slots = new MoveSlots();
  for (const move of moves) slots.add(move);
  return slots;
}

const counts = (slots: MoveSlots) => [
  slots.copies,
  slots.handovers,
  ...['a', 'b', 'c'].map((id) => slots.at(id)),
];

it('a copy counts at both of its brokers until it ends, and a hand-over at neither', () => {
  const slots = slotsWith(copy('a', 'b'), copy(null, 'b'), HAND_OVER);
  expect(counts(slots)).toEqual([2, 1, 1, 2, 0]);
  slots.remove(copy('a', 'b'));
  slots.remove(HAND_OVER);
  expect(counts(slots)).toEqual([1, 0, 0, 1, 0]);
});

it('the slots without one move keep all others, and leave the original as it is', () => {
  const slots = slotsWith(copy('a', 'b'), copy('c', 'b'), HAND_OVER);
  expect(counts(slots.without(copy('a', 'b')))).toEqual([1, 1, 0, 1, 1]);
  expect(counts(slots)).toEqual([2, 1, 1, 2, 1]);
});

it.each([
  [copy('c', 'd'), null],
  [copy(null, 'd'), null],
  [copy('a', 'd'), 'a already takes part in 1 copies (maxMovesPerBroker)'],
  [copy('c', 'b'), 'b already takes part in 1 copies (maxMovesPerBroker)'],
  [HAND_OVER, null],
])('beside a copy from a to b, maxMovesPerBroker answers %j with: %s', (move, refusal) => {
  expect(
    slotsWith(copy('a', 'b')).refusal(move, policy({ maxConcurrentMoves: 2, maxMovesPerBroker: 1 })),
  ).toBe(refusal);
});

it('a shutdown may have 500 hand-overs in flight, or more if the policy allows, but no extra copies', () => {
  const move = { ...HAND_OVER, reason: 'shutdown' } as const;
  const slots = slotsWith(copy('c', 'd'), ...Array.from({ length: 499 }, () => move));
  expect(
    [move, HAND_OVER, { ...move, copied: true }].map((one) => slots.allows(one, DEFAULT_POLICY)),
  ).toEqual([true, false, false]);
  slots.add(move);
  expect(
    [1, 501].map((maxConcurrentHandovers) => slots.allows(move, policy({ maxConcurrentHandovers }))),
  ).toEqual([false, true]);
});
