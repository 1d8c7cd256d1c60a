import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { planFile, simulate } from '../../../placement/index.ts';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';

const EXAMPLE = readFileSync(new URL('../../../examples/lopsided.json', import.meta.url), 'utf8');

it('the planner takes the example from the parser, and names the parser if it gets plain JSON', () => {
  expect(planFile(parseClusterFile(EXAMPLE)).minimumLeaderMoves).toBe(13);
  expect(() => planFile(JSON.parse(EXAMPLE))).toThrow('read it with parseClusterFile');
  expect(() => simulate(JSON.parse(EXAMPLE), { events: [], maxPasses: 1 })).toThrow(
    'read it with parseClusterFile',
  );
});
