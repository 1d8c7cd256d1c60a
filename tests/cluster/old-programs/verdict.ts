import type { Difference } from './differences.ts';
import type { Outcome } from './run.ts';

const explains = ({ test, failure }: Difference, { name, failures }: Outcome): boolean =>
  name === test && failures.every((each) => failure.test(each));

/** Returns a line for each failure that no difference explains, and for each difference that has not occurred. */
export function problemsOf(outcomes: readonly Outcome[], differences: readonly Difference[]): string[] {
  const unexplained = outcomes.filter(
    (outcome) => outcome.status === 'failed' && !differences.some((each) => explains(each, outcome)),
  );
  // A test that this machine skips says nothing about its entry.
  const stale = differences.filter(
    ({ test, isRace }) =>
      isRace !== true && !outcomes.some(({ name, status }) => name === test && status !== 'passed'),
  );
  return [
    ...unexplained.map(({ name, failures }) => `${name} fails: ${failures.join('\n')}`),
    ...stale.map(({ test }) => `${test} no longer differs: remove its entry from differences.ts`),
  ];
}
