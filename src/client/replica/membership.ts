// How a broker with copies joins the cluster, and when it gives up.
import { EvenkeelError, type ErrorCode } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { within } from '../../platform/waits.ts';
import type { BrokerClientHandlers } from '../session/broker-client-options.ts';
import type { BrokerLog } from './log.ts';

const DEFAULT_JOIN_MS = 10_000;

/**
 * The refusals of a registration that a retry cannot cure. An operator has to change the broker's options or
 * free capacity.
 */
const PERMANENT_REFUSALS: ReadonlySet<ErrorCode> = new Set([
  'invalid_argument',
  'limit_exceeded',
  'upgrade_required',
  'wrong_cluster',
]);

interface Joiner {
  readonly id: string;
  readonly log: BrokerLog;
  readonly onTrouble: ((error: EvenkeelError) => void) | undefined;
  /** Stops the broker at once. */
  readonly fail: (error: EvenkeelError) => void;
}

/** Returns the handlers that stop a broker once the cluster has refused or replaced it for good. */
export function membershipHandlers({ id, log, onTrouble, fail }: Joiner): BrokerClientHandlers {
  return {
    onRetry: (error) => onTrouble?.(error),
    onRefused(error) {
      onTrouble?.(error);
      // The broker keeps retrying with a cluster that went back in time. Health can then name it, and it
      // resumes if the nodes' newest disks return.
      const { reason } = error.data;
      if (reason === 'exiting' || (PERMANENT_REFUSALS.has(error.code) && reason !== 'went_back')) fail(error);
      else log.warn({ code: error.code }, error.message);
    },
    onReplaced() {
      const message = `another process has registered as broker ${id}: stop it, or start this one with an id of its own`;
      fail(new EvenkeelError('stale_incarnation', message));
    },
  };
}

/** Follows a broker from its start to its first lease, and to its end. */
export class Joining {
  /** Resolves with the first cause that `onStopped` gets. */
  readonly stopped: Promise<Error | null>;
  onStopped: (reason: Error | null) => void = () => {};
  onLease: () => void = () => {};
  readonly #joined: Promise<null>;
  #trouble = new EvenkeelError('unreachable', 'no node has answered');

  constructor() {
    this.stopped = new Promise((resolve) => (this.onStopped = resolve));
    this.#joined = new Promise((resolve) => (this.onLease = () => resolve(null)));
  }

  readonly onTrouble = (error: EvenkeelError): void => {
    this.#trouble = error;
  };

  /** Resolves with `null` at the first lease, and otherwise with the reason why there is none. */
  failure(id: string, clock: Clock, timeoutMs = DEFAULT_JOIN_MS): Promise<Error | null> {
    return within(clock, timeoutMs, Promise.race([this.#joined, this.stopped]), () => {
      const { code, message, data } = this.#trouble;
      return new EvenkeelError(code, `broker ${id} could not join within ${timeoutMs} ms: ${message}`, data);
    });
  }
}
