import type { EvenkeelError } from '../../errors.ts';

/** What the broker knows about a `register` request that has failed. */
export interface RegisterAttempt {
  /** `new` had no incarnation; `resume` had one. */
  readonly kind: 'new' | 'resume';
  /** The store can list what it has, and has not just done so. */
  readonly canSendInventory: boolean;
  /** This process has registered before, with the store id that it sends now. */
  readonly hadTheId: boolean;
  /** An earlier registration of this process got no answer, so it may have been applied. */
  readonly hasUnanswered: boolean;
}

export type NextStep =
  /** Drop the connection, and send the same kind of request to the next node after a pause. */
  | 'retry'
  /** The registration is over: register again on this connection, without an incarnation. */
  | 'register'
  /** The same, because an unanswered registration of this process has made the newer incarnation. */
  | 'registerAfterOwn'
  /** Send the inventory, and then register without an incarnation. */
  | 'sendInventory'
  /** Another process is this broker now: stop for good. */
  | 'exit';

/** Returns what a broker does after an error of `register`. The cases are the tables of docs/reference/protocol.md. */
export function stepAfter({ code, data }: EvenkeelError, attempt: RegisterAttempt): NextStep {
  const { kind, canSendInventory, hadTheId, hasUnanswered } = attempt;
  if (code === 'must_register' && kind === 'resume') return 'register';
  if (code === 'stale_incarnation' && kind === 'resume') return hasUnanswered ? 'registerAfterOwn' : 'exit';
  // A process that has just started waits for its predecessor to go. A resume may have been overtaken by an older one.
  if (code === 'broker_connected' && kind === 'new' && hadTheId) return 'exit';
  if (code === 'wrong_cluster' && data['reason'] === 'restored' && canSendInventory) return 'sendInventory';
  return 'retry';
}

/** Returns whether the cluster has certainly not counted this start of the store, so that the broker lowers `starts` again. */
export function isStartUncounted({ code }: EvenkeelError, { kind }: RegisterAttempt): boolean {
  return kind === 'new' && (code === 'broker_connected' || code === 'evicted' || code === 'wrong_cluster');
}
