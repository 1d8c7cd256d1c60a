import { EvenkeelError } from '../errors.ts';
import { describeThrown, fieldOf } from '../platform/thrown.ts';
import { processWide } from './process-wide.ts';

/** The errors that the work of `run` has thrown in this process. */
const thrownByWork = processWide('thrownByWork', new WeakSet<object>());

/**
 * Converts what the work of `run` has thrown to the error with which `run` rejects. The result is marked, so
 * that no caller mistakes it for a refusal and repeats the work.
 */
export function afterBeginning(thrown: unknown): unknown {
  const error = fieldOf(thrown, 'code') === 'unavailable' ? outcomeUnknown(thrown) : thrown;
  if (typeof error === 'object' && error !== null) thrownByWork.add(error);
  return error;
}

/**
 * Whether the error shows that the work may have begun, so that a retry is unsafe whatever its code or status
 * says.
 */
export function mayHaveBegun(error: unknown): boolean {
  if (typeof error !== 'object' || error === null) return false;
  return thrownByWork.has(error) || fieldOf(fieldOf(error, 'data'), 'outcome') === 'unknown';
}

/** Returns the error for work that finished only after its shard had left this worker. */
export function tooLate(): EvenkeelError {
  const message = 'the shard left before the work had returned, so its changes may be lost';
  return new EvenkeelError('outcome_unknown', message, { outcome: 'unknown', reason: 'shard_left' });
}

export function outcomeUnknown(cause: unknown): EvenkeelError {
  const message = `the work had begun when it failed: ${describeThrown(cause)}`;
  return Object.assign(new EvenkeelError('outcome_unknown', message, { outcome: 'unknown' }), { cause });
}
