import { expect, it } from 'vitest';
import { inWriteOrder } from '../../../../src/control/planner/write-order.ts';
import { decided } from '../../../support/rows.ts';
import { stepOf } from '../hand-leader.ts';

it('new shards are written broker by broker, and other steps keep their places', () => {
  const steps = Array.from({ length: 300 }, (_, n) =>
    stepOf(`stream:s/${n}`, { step: 'place', next: decided([`b${n % 3}`]) }),
  );
  steps.splice(50, 0, stepOf('stream:other/0'));
  const ordered = inWriteOrder(steps);
  expect(ordered[50]).toBe(steps[50]);
  expect(new Set(ordered)).toEqual(new Set(steps));
  const leaders = ordered.filter(({ step }) => step === 'place').map(({ next }) => next.leader);
  expect(leaders).toEqual(leaders.toSorted());
});
