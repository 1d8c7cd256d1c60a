import { expect, it } from 'vitest';
import { withProgress } from '../../../../src/cli/framework/output/planning.ts';

it('a terminal shows a line while the planner runs, and none afterwards, also if it throws', () => {
  const lines: string[] = [];
  const terminal = { status: (line: string) => void lines.push(line) };
  expect(withProgress(terminal, () => [...lines])).toEqual(['planning']);
  expect(() => withProgress(terminal, () => JSON.parse('{'))).toThrow(SyntaxError);
  expect(lines).toEqual(['planning', '', 'planning', '']);
});

it('the planner also runs without a terminal', () => {
  expect(withProgress({ status: null }, () => 7)).toBe(7);
});
