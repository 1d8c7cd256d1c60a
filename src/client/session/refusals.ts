import type { EvenkeelError } from '../../errors.ts';

/** What the broker knows about a `register` request that has failed. */
export interface RegisterAttempt {
  /** `resume` if the request named an incarnation, and otherwise `new`. */
  readonly kind: 'new' | 'resume';
  /** Whether the store can list its contents, and has not just sent that list. */
  readonly canSendInventory: boolean;
  /** Whether this process has registered before, with the same store id as now. */
  readonly hadTheId: boolean;
  /** Whether an earlier registration of this process got no answer, and so may have been applied. */
  readonly hasUnanswered: boolean;
}

export type NextStep =
  /** Drop the connection, and send the same kind of request to the next node after a pause. */
  | 'retry'
  /** The registration is over: register again on this connection, without an incarnation. */
  | 'register'
  /**
   * Register again without an incarnation, because the newer incarnation came from an unanswered registration
   * of this process.
   */
  | 'registerAfterOwn'
  /** Send the inventory, and then register without an incarnation. */
  | 'sendInventory'
  /** Stop for good, because another process has registered as this broker. */
  | 'exit';

/** Returns what a broker does after an error of `register`. The cases are the tables of docs/spec/protocol.md. */
export function stepAfter({ code, data }: EvenkeelError, attempt: RegisterAttempt): NextStep {
  const { kind, canSendInventory, hadTheId, hasUnanswered } = attempt;
  if (code === 'must_register' && kind === 'resume') return 'register';
  if (code === 'stale_incarnation' && kind === 'resume') return hasUnanswered ? 'registerAfterOwn' : 'exit';
  // Only a process that had the id before exits here. A new process waits for its predecessor to go, and a
  // resume may have been overtaken by an older one.
  if (code === 'broker_connected' && kind === 'new' && hadTheId) return 'exit';
  if (code === 'wrong_cluster' && data['reason'] === 'restored' && canSendInventory) return 'sendInventory';
  return 'retry';
}

/** Returns whether the cluster has certainly not counted this start of the store, so that the broker lowers `starts` again. */
export function isStartUncounted({ code }: EvenkeelError, { kind }: RegisterAttempt): boolean {
  return kind === 'new' && (code === 'broker_connected' || code === 'evicted' || code === 'wrong_cluster');
}
