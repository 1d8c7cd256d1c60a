import { EvenkeelError } from '../errors.ts';
import { describeThrown, fieldOf } from '../platform/thrown.ts';

/** What the work of `run` has thrown in this process. */
const thrownByWork = new WeakSet<object>();

/** Returns the error with which `run` rejects if its work has thrown. Nobody can take it for a refusal. */
export function afterBeginning(thrown: unknown): unknown {
  const error = fieldOf(thrown, 'code') === 'unavailable' ? outcomeUnknown(thrown) : thrown;
  if (typeof error === 'object' && error !== null) thrownByWork.add(error);
  return error;
}

/** Whether an error shows that work may have begun, whatever its code, its status and its cause say. */
export function mayHaveBegun(error: unknown): boolean {
  if (typeof error !== 'object' || error === null) return false;
  return thrownByWork.has(error) || fieldOf(fieldOf(error, 'data'), 'outcome') === 'unknown';
}

/** Returns the error of work that has returned after its shard had stopped waiting for it. */
export function tooLate(): EvenkeelError {
  const message = 'the shard left before the work had returned, so its changes may be lost';
  return new EvenkeelError('outcome_unknown', message, { outcome: 'unknown', reason: 'shard_left' });
}

function outcomeUnknown(cause: unknown): EvenkeelError {
  const message = `the work had begun when it failed: ${describeThrown(cause)}`;
  return Object.assign(new EvenkeelError('outcome_unknown', message, { outcome: 'unknown' }), { cause });
}
