import { expect, it } from 'vitest';
import { isWrite } from '../../../../src/client/admin/admin-methods.ts';

it('a call needs a session only if it changes something: reads and dry runs do not', () => {
  expect(isWrite('broker.drain', { broker: 'b1' })).toBe(true);
  expect(isWrite('import.commit', { dryRun: false })).toBe(true);
  expect(isWrite('import.commit', { dryRun: true })).toBe(false);
  expect(isWrite('broker.list', {})).toBe(false);
});
