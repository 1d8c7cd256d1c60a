import { expect, it } from 'vitest';
import { spaceChecks } from '../../../../../src/wire/rpc/health/space.ts';

const detailOf = (diskSpace: 'low' | 'full') =>
  spaceChecks([{ broker: 'b1', diskSpace, freeBytes: 0 }])[0]?.detail;

it('advises maintenance only for a broker that is full', () => {
  expect(detailOf('full')).toContain('evenkeel broker maintenance b1 on --wait');
  expect(detailOf('low')).not.toContain('maintenance');
});

it('does not pass the space for new copies off as the space for appends', () => {
  expect(detailOf('low')).toMatch(/b1 still takes appends.* 0 B left for new copies.*--keep-free/);
});
