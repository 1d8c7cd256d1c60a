import { EvenkeelError } from '../../errors.ts';

/** Whether a read has failed because the node that answers it has no quorum. */
export function lacksQuorum(error: unknown): error is EvenkeelError {
  return error instanceof EvenkeelError && (error.code === 'no_leader' || error.code === 'deadline_exceeded');
}
