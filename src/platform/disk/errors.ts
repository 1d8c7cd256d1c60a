import { EvenkeelError } from '../../errors.ts';
import { isError } from '../thrown.ts';

const GRANT_ACCESS = 'give this user access to all of its files, for example with `chown -R`';
const FREE_SPACE = 'free some space and start the process again';
const RAISE_LIMIT = 'raise the limit on open files';

/**
 * The system errors that mean a missing right or resource, and not damaged data. LevelDB reports only their
 * texts, so each has a pattern beside its code.
 */
const REFUSALS = [
  { errno: 'EACCES', text: /Permission denied/, advice: GRANT_ACCESS },
  { errno: 'EPERM', text: /Operation not permitted/, advice: GRANT_ACCESS },
  { errno: 'EROFS', text: /Read-only file system/, advice: 'mount the file system for writing' },
  { errno: 'ENOSPC', text: /No space left/, advice: FREE_SPACE },
  { errno: 'EDQUOT', text: /quota exceeded/i, advice: FREE_SPACE },
  { errno: 'EMFILE', text: /Too many open files|No file descriptors/, advice: RAISE_LIMIT },
  { errno: 'ENFILE', text: /Too many open files/, advice: RAISE_LIMIT },
  { errno: 'ENOMEM', text: /Cannot allocate memory|Out of memory/, advice: 'give the process more memory' },
  { errno: 'ENOLCK', text: /No locks available/, advice: 'use a file system that supports locks' },
] as const;

/** Returns `disk_failed`. If the system has refused, the message says what to do and `data.errno` has the cause. */
export function diskError(error: unknown, what: string): EvenkeelError {
  if (error instanceof EvenkeelError) return error;
  const refusal = refusalOf(error);
  const message = `${what}: ${reasonOf(error)}`;
  if (refusal === undefined) return new EvenkeelError('disk_failed', message);
  return new EvenkeelError('disk_failed', `${message}; ${refusal.advice}`, { errno: refusal.errno });
}

/**
 * Whether an error means that the system lacks a right or a resource. The disk and its data may be intact
 * then.
 */
export function isSystemRefusal(error: unknown): boolean {
  if (error instanceof EvenkeelError) return error.code === 'disk_failed' && 'errno' in error.data;
  return refusalOf(error) !== undefined;
}

export function isDamage(error: unknown): error is EvenkeelError {
  return error instanceof EvenkeelError && error.code === 'corrupt';
}

function refusalOf(error: unknown): (typeof REFUSALS)[number] | undefined {
  return REFUSALS.find(({ errno, text }) => causeCode(error) === errno || text.test(reasonOf(error)));
}

/** The code of the error that `level` has wrapped, or else of the error itself. */
export function causeCode(error: unknown): string | undefined {
  return isError(error) && error.cause !== undefined ? codeOf(error.cause) : codeOf(error);
}

export function reasonOf(error: unknown): string {
  if (!isError(error)) return String(error);
  return isError(error.cause) ? error.cause.message : error.message;
}

export function codeOf(error: unknown): string | undefined {
  if (!isError(error) || !('code' in error)) return undefined;
  return typeof error.code === 'string' ? error.code : undefined;
}
