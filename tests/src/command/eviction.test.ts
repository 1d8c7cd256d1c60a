import { expect, it } from 'vitest';
import { evictionProblem } from '../../../src/command/index.ts';
import { broker } from '../../support/rows.ts';

it('a broker that an operator evicted is told to ask for readmission, not to wait', () => {
  expect(evictionProblem(broker('b1', { evicted: 'operator' }), 0)?.message).toBe(
    'broker b1 was evicted by an operator: run evenkeel broker readmit b1',
  );
});
