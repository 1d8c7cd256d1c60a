import { expect, it } from 'vitest';
import { withProgress } from '../../../../src/cli/framework/output/planning.ts';
import { topic } from '../../kafka/support/clusters.ts';
import { on, planOf, times } from '../../kafka/support/plans.ts';

const plan = () => planOf(topic('t', times(12, '1,2')), on('aaaa')).end;

function linesAt(msPerStep: number): string[] {
  const lines: string[] = [];
  let nowMs = 0;
  const terminal = { status: (line: string) => lines.push(line), clock: { now: () => (nowMs += msPerStep) } };
  expect(withProgress(terminal as never, plan)).toEqual(plan());
  return lines;
}

it('a slow plan shows its progress on a terminal, and clears the line', () => {
  const lines = linesAt(500);
  expect([lines[0], lines.at(-1)]).toEqual(['planning for 1 s: 2 steps of the search', '']);
});

it('a quick plan shows no progress', () => expect(linesAt(0)).toEqual([]));
