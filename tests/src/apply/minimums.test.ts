import { expect, it } from 'vitest';
import { Harness } from './harness.ts';

function raisedAt(version: number): Harness {
  const h = new Harness();
  h.ok({ type: 'raiseVersion', to: version });
  h.create('s', { replicationFactor: 1 });
  alter(h, { replicationFactor: 3 });
  return h;
}

function alter(h: Harness, patch: { replicationFactor?: number; minInSync?: number }): void {
  h.ok({ type: 'alterResource', kind: 'stream', name: 's', expectedRevision: null, ...patch });
}

const noted = (h: Harness): number | undefined => h.state.resources.get('stream:s')?.nextMinInSync;

it('a raise to three copies stores nextMinInSync only at version 9, where release 0.11.0 does', () => {
  expect([8, 9, 10].map((version) => noted(raisedAt(version)))).toEqual([undefined, 2, undefined]);
});

it.each([9, 10])('a stored nextMinInSync goes when the resource gets its minInSync at version %i', (to) => {
  const h = raisedAt(9);
  if (to > 9) h.ok({ type: 'raiseVersion', to });
  alter(h, { minInSync: 2 });
  expect(noted(h)).toBeUndefined();
});
