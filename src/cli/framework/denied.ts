import { EvenkeelError } from '../../errors.ts';

/** For `catch`, on a read that only serves a hint. Credentials that are limited to resources may not read the whole cluster. */
export function unlessDenied(error: unknown): null {
  if (error instanceof EvenkeelError && error.code === 'permission_denied') return null;
  throw error;
}
