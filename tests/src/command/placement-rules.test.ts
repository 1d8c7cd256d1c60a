import { expect, it } from 'vitest';
import { idleRulesProblem } from '../../../src/command/placement-rules.ts';
import { broker } from '../../support/rows.ts';

it('a refusal of an unknown zone lists ten of those that brokers have', () => {
  const hint = (count: number) =>
    idleRulesProblem(
      { leaderZones: ['z'] },
      Array.from({ length: count }, (_, n) => broker(`b${n}`, { zone: 'kjihgfedcba'.charAt(n) })),
    );
  expect(hint(10)).toMatch(/brokers have b, c, .*, k$/);
  expect(hint(11)).toMatch(/brokers have a, b, .*, j and more$/);
});

it('a broker that is down still justifies a rule', () => {
  expect(
    idleRulesProblem({ constraints: { zones: ['a'] } }, [broker('b1', { zone: 'a', lifecycle: 'down' })]),
  ).toBeNull();
});
