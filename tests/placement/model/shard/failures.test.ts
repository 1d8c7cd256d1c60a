import { expect, it } from 'vitest';
import { blame, failureCounts } from '../../../../placement/model/index.ts';

it('a failed move counts for an hour, and not for a later process of its destination', () => {
  const counts = (registeredAtMs: number, nowMs: number) => failureCounts(10, { registeredAtMs }, nowMs);
  expect([counts(10, 3_600_009), counts(10, 3_600_010), counts(11, 11)]).toEqual([true, false, false]);
  expect(failureCounts(10, undefined, 10)).toBe(false);
});

it.each([
  ['ax ax', '', ''],
  ['ax ax ax', '', 'x'],
  ['ax bx cx', '', 'x'],
  ['ax ay ax ax', 'a', ''],
  ['ax ay bx by ax', '', 'x'],
])(
  'of the failed moves %s, the leaders "%s" are at fault and the destinations "%s" are shunned',
  (moves, ...blamed) => {
    const { sources, shunned } = blame(moves.split(' ').map((move) => ({ from: move[0]!, to: move[1]! })));
    expect([sources, shunned].map((ids) => [...ids].join(''))).toEqual(blamed);
  },
);
