import { expect, it } from 'vitest';
import { followExperimentWaits } from '../../../../src/control/workers/rules/experiment-waits.ts';

const resource = 'stream:jobs';
const wait = { kind: 'experimentWait', resource, atMs: 0, waitMs: 240_000, overdueAtMs: 0 } as const;
const quick = { broker: 'w1', resource, loadedAtMs: [0], tookMs: 1 };
const slow = { ...quick, overdue: { keys: 1, firstAtMs: 0, shard: 0, needsMs: 0 } };

it('the wait for an experiment ends after 40 s without overdue values, and lasts while they come', () => {
  const after = (loads: typeof quick, nowMs: number) =>
    followExperimentWaits([wait], { all: [loads], tested: [] }, [], nowMs).length;
  expect([after(quick, 39_000), after(quick, 40_000), after(slow, 40_000)]).toEqual([1, 0, 1]);
});
