import { expect, it } from 'vitest';
import { stepAfter } from '../../../../src/client/session/refusals.ts';
import { EvenkeelError } from '../../../../src/errors.ts';

const NOTHING = { canSendInventory: false, hadTheId: false, hasUnanswered: false };

it.each([
  ['must_register', undefined, 'resume', {}, 'register'],
  ['must_register', undefined, 'new', {}, 'retry'],
  ['stale_incarnation', undefined, 'resume', {}, 'exit'],
  ['stale_incarnation', undefined, 'resume', { hasUnanswered: true }, 'registerAfterOwn'],
  ['broker_connected', undefined, 'new', {}, 'retry'],
  ['broker_connected', undefined, 'new', { hadTheId: true }, 'exit'],
  ['broker_connected', undefined, 'resume', { hadTheId: true }, 'retry'],
  ['evicted', undefined, 'new', {}, 'retry'],
  ['wrong_cluster', 'went_back', 'resume', { canSendInventory: true }, 'retry'],
  ['wrong_cluster', 'restored', 'resume', { canSendInventory: true }, 'sendInventory'],
  ['wrong_cluster', 'restored', 'new', {}, 'retry'],
] as const)('%s (reason %s) of a %s with %j leads to %s', (code, reason, kind, facts, step) => {
  expect(stepAfter(new EvenkeelError(code, '', { reason }), { ...NOTHING, kind, ...facts })).toBe(step);
});
