import { EvenkeelError } from '../errors.ts';
import { quote } from './names.ts';
/** Identifies a request within a session. The parameter `requestId` writes it as `<session>:<n>`. */
export interface RequestRef {
  readonly session: number;
  readonly n: number;
  /** The sender, who must own the session. Absent without access control. */
  readonly principal?: string;
}

export interface ProposeOptions {
  /** How long the proposal may take, counted from the call, ms. */
  readonly deadlineMs: number;
  /** How long it may wait for a leader that takes it, ms. By default it waits until its deadline. */
  readonly leaderWaitMs?: number | undefined;
  readonly request?: RequestRef;
  /** The principal that asks, for the history. It is absent if the cluster itself decides. */
  readonly by?: string;
  /**
   * Propose only if this node is the leader in this term; otherwise fail with `no_leader`. The command is
   * never forwarded, because a deposed leader's decision must not reach a new one.
   */
  readonly inTerm?: number;
}

export interface Proposed {
  /** The revision of the state right after this command. */
  readonly revision: number;
  readonly value: unknown;
}

/**
 * Parses a request id `<session>:<n>` (`docs/reference/api.md`).
 * @throws EvenkeelError `invalid_argument`
 */
export function parseRequestId(text: string): { session: number; n: number } {
  const match = /^([1-9][0-9]{0,15}):(0|[1-9][0-9]{0,15})$/.exec(text);
  const session = Number(match?.[1]);
  const n = Number(match?.[2]);
  if (!Number.isSafeInteger(session) || !Number.isSafeInteger(n)) {
    throw new EvenkeelError(
      'invalid_argument',
      `requestId ${quote(text)} must be <session>:<n>: a session from session.open and an increasing number`,
    );
  }
  return { session, n };
}
