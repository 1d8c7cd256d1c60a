import { expect, it } from 'vitest';
import { alteredCopies, completeResource, lacksMinimum } from '../../../placement/model/resource/copies.ts';
import { resource } from '../../support/rows.ts';

const TRIAL = { replicationFactor: 1, minInSync: 1 };
const safe = resource('s', 1, { replicationFactor: 3, minInSync: 2 });

it.each([
  ['is created so', completeResource({ ...safe, ...TRIAL })],
  ['is altered so', alteredCopies(safe, { ...safe, ...TRIAL })],
  ['is applied twice', completeResource({ ...safe, ...TRIAL }, completeResource({ ...safe, ...TRIAL }))],
])('a trial with one copy that %s is due two copies in sync once it gets three', (_, trial) => {
  expect(lacksMinimum(alteredCopies(trial, { ...trial, replicationFactor: 3 }))).toBe(true);
});
