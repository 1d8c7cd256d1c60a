import { expect, it } from 'vitest';
import type { BrokerRegistration } from '../../../../placement/model/index.ts';
import { PendingRegistrations } from '../../../../src/control/registration/pending-registrations.ts';
import { registration } from '../../../support/rows.ts';

/** A broker whose store counts its starts. */
const counted = (fields: Partial<BrokerRegistration> = {}): BrokerRegistration =>
  registration('b1', { storeId: 's1', starts: 3, ...fields });

function taken(pending: BrokerRegistration, retry: BrokerRegistration): boolean {
  const registrations = new PendingRegistrations();
  registrations.add({ broker: pending, before: 0, resolved: Promise.resolve() });
  const found = registrations.take(retry) !== null;
  expect(registrations.take(retry), 'it can be taken once').toBeNull();
  return found;
}

it.each<[string, Partial<BrokerRegistration>, boolean]>([
  ['with one more start', { starts: 4 }, true],
  ['with the same number of starts', { starts: 3 }, false],
  ['of another store', { storeId: 's2', starts: 4 }, false],
  ['without a store', { storeId: null, starts: null }, false],
  ['with other settings', { starts: 4, weight: 2 }, false],
  ['of another broker', { id: 'b2', starts: 4 }, false],
])('a retry %s adopts the pending registration: %j %s', (_, fields, adopts) => {
  expect(taken(counted(), counted(fields))).toBe(adopts);
});

it('of two registrations without a store, the second adopts nothing: it may be another process', () => {
  const storeless = registration('b1');
  expect(taken(storeless, storeless)).toBe(false);
});
