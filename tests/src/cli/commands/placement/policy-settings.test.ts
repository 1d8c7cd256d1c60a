import { expect, it } from 'vitest';
import { parseSetting } from '../../../../../src/cli/commands/placement/policy-settings.ts';

it.each([
  ['500GB', 500e9],
  ['1.5 TiB', 1.5 * 2 ** 40],
  ['0', 0],
  ['null', null],
])('reads the budget in bytes %s', (text, bytes) => {
  expect(parseSetting(`copyBudgetBytes=${text}`)).toEqual(['copyBudgetBytes', bytes]);
});

it('says what a budget in bytes looks like, and how large it may be', () => {
  expect(() => parseSetting('copyBudgetBytes=much')).toThrow(
    'must be a size like 500GB or 2TiB, or null, not "much"',
  );
  expect(() => parseSetting('copyBudgetBytes=5000TiB')).toThrow('must be at most');
});
