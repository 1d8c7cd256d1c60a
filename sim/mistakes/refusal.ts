import { EvenkeelError } from '../../src/errors.ts';

/** The cluster may refuse any step of a run. Any other error is a fault. */
export function ignoreRefusal(error: unknown): void {
  if (!(error instanceof EvenkeelError) || error.code === 'internal') throw error;
}
