import type { ErrorCode } from '../errors.ts';

/** An error in a command that does not depend on the state. The message names the field and the limit. */
export interface Problem {
  readonly code: Extract<ErrorCode, 'invalid_argument' | 'limit_exceeded'>;
  readonly message: string;
}

/** Why a command does not fit the state. */
export interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
}

export function invalid(message: string): Problem {
  return { code: 'invalid_argument', message };
}

export function over(message: string): Problem {
  return { code: 'limit_exceeded', message };
}
