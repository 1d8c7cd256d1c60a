import { EvenkeelError } from '../errors.ts';
import { exactDuration } from './text/durations.ts';
import type { Logger } from './logging/logger.ts';

/** A wait that ends before its goal is reached. */
export interface Unfinished {
  /** The goal, as the phrase that follows "waiting until", such as `b2 has no copies`. */
  readonly until: string;
  /** What is left, such as `b2: 2 copies left`. */
  readonly undone: string;
  /** Why that is left, as far as it is known. */
  readonly reasons?: readonly string[];
  /** What happens to the rest, such as `the drain continues`. */
  readonly afterwards: string;
}

/** Returns the error of a wait whose time is up. Its code gives the exit code, and its data repeat the facts. */
export function timedOut(wait: Unfinished, limitMs: number): EvenkeelError {
  const { until, undone, afterwards } = wait;
  const message = `${undone} after ${exactDuration(limitMs)}; gave up waiting until ${until}; ${afterwards}`;
  return new EvenkeelError('deadline_exceeded', message, { reasons: [], ...wait });
}

/** Returns the error of a wait that was ended early. `cause` says by what, such as `interrupted`. */
export function cutShort(wait: Unfinished, cause: string): EvenkeelError {
  const { until, undone, afterwards } = wait;
  const message = `${cause} while waiting until ${until}; ${undone}; ${afterwards}`;
  return new EvenkeelError('refused', message, { reasons: [], ...wait });
}

/** Logs the error of a wait that was given up. */
export function logGiveUp(log: Pick<Logger, 'warn'>, { code, data, message }: EvenkeelError): void {
  log.warn({ code, ...data }, message);
}
