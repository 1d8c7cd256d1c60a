import { expect, it } from 'vitest';
import { serviceChecks } from '../../../src/health/service.ts';
import { spaceChecks } from '../../../src/health/space.ts';
import { Harness } from '../apply/harness.ts';

const detailOf = (diskSpace: 'low' | 'full') =>
  spaceChecks([{ broker: 'b1', diskSpace, freeBytes: 0 }])[0]?.detail;

it('says that a broker hands its leaderships on only if it is full', () => {
  expect(detailOf('full')).toContain('hands its leaderships');
  expect(detailOf('low')).not.toContain('leaderships');
});

it('does not pass the space for new copies off as the space for appends', () => {
  expect(detailOf('low')).toMatch(/b1 still takes appends.* 0 B left for new copies.*--keep-free/);
});

it('advises the hand-over of a full leader only if minInSync can spare its copy', () => {
  const stalled = {
    ...{ condition: 'refusing_appends', cause: 'appends_stall', forMs: 5_000 },
    ...{ resource: 'stream:s', shard: 'stream:s/0', shards: 1, broker: 'b1' },
  } as const;
  const checks = serviceChecks({ state: new Harness().state, observed: null }, [stalled], new Set(['b1']));
  const { detail } = checks.find(({ name }) => name === 'appends')!;
  expect(detail).toMatch(/If the copies with room are enough for minInSync.*maintenance b1 on/);
});
