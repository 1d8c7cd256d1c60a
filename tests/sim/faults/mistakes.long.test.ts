import { expect, it } from 'vitest';
import { drawPlan, runPlan, SERVER_TARGET } from '../../../sim/index.ts';

it.each([1, 2, 3, 4, 5, 6])('no mistake of an operator loses or hides a record, in seed %i', async (seed) => {
  const result = await runPlan(drawPlan(seed, { brokers: true, only: ['operatorMistakes'] }), SERVER_TARGET);
  expect(result.failure).toBeNull();
  expect(result.records).toBeGreaterThan(0);
});
