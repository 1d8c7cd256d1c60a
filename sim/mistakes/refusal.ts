import { EvenkeelError } from '../../src/errors.ts';

/**
 * Ignores an error with which the cluster refuses a step, as it may do at any time. Any other error is
 * thrown, because it is a bug.
 */
export function ignoreRefusal(error: unknown): void {
  if (!(error instanceof EvenkeelError) || error.code === 'internal') throw error;
}
