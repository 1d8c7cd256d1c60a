import { expect, it } from 'vitest';
import { unservedReason } from '../../../src/views/unserved.ts';

const served = { leader: 'b1', inSync: ['b1', 'b2'], state: 'active', epoch: 2 } as const;

it.each([
  ['served by a live leader', served, 'live', null],
  ['served by a draining leader', served, 'draining', null],
  ['led by a broker that is down', served, 'down', 'leader_gone'],
  ['led by a broker that was removed', served, undefined, 'leader_gone'],
  ['led by a copy that lacks records', { ...served, inSync: ['b2'] }, 'live', 'leader_out_of_sync'],
  ['not confirmed by its leader yet', { ...served, state: 'assigning' }, 'live', 'opening'],
  ['fenced for a hand-over', { ...served, state: 'draining' }, 'live', 'fenced'],
] as const)('a shard that is %s', (_, row, lifecycle, reason) => {
  expect(unservedReason(row, lifecycle && { lifecycle })).toBe(reason);
});
