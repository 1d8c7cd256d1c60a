import { MAX_CALL_BYTES } from '../../node/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { PendingCalls } from '../../platform/pending-calls.ts';
import { messageOf } from '../../platform/thrown.ts';
import { ERRORS, EvenkeelError, type ErrorCode } from '../../errors.ts';
import { type AnswerFrame, type FailureFrame, type RequestFrame } from './codec.ts';

/** The most calls to one peer without a response. */
export const MAX_PENDING_CALLS = 4_096;

/** Calls to one peer. Each ends exactly once: with its response, at its deadline, or when the connection is lost. */
export class OutgoingCalls {
  readonly #clock: Clock;
  readonly #peer: string;
  readonly #pending = new PendingCalls<Uint8Array>();

  constructor(clock: Clock, peer: string) {
    this.#clock = clock;
    this.#peer = peer;
  }

  /** Starts a call. `send` puts the request on the wire; if it throws, the request was never sent. */
  start(
    call: { method: string; params: Uint8Array; deadlineMs: number },
    send: (frame: RequestFrame) => void,
  ): Promise<Uint8Array> {
    const { method, params, deadlineMs } = call;
    if (params.byteLength > MAX_CALL_BYTES) {
      const text = `the parameters of ${method} have ${params.byteLength} bytes; the limit is ${MAX_CALL_BYTES}`;
      return Promise.reject(new EvenkeelError('limit_exceeded', text));
    }
    if (this.#pending.size >= MAX_PENDING_CALLS) {
      const text = `${MAX_PENDING_CALLS} calls to ${this.#peer} already wait for a response; retry`;
      return Promise.reject(new EvenkeelError('overloaded', text));
    }
    const expired = (): Error => {
      const text = `${this.#peer} did not respond to ${method} before the deadline`;
      return new EvenkeelError('deadline_exceeded', text, { outcome: 'unknown' });
    };
    return this.#pending.start(
      method,
      (id) => send({ kind: 'request', id, method, deadlineMs: Math.ceil(deadlineMs), params }),
      { clock: this.#clock, ms: deadlineMs, expired },
    );
  }

  /** Ends the call with its response. Returns false if no call waits for it: it arrived after the deadline. */
  settle(frame: AnswerFrame | FailureFrame): boolean {
    return frame.kind === 'answer'
      ? this.#pending.resolve(frame.id, frame.result)
      : this.#pending.reject(frame.id, decodeFailure(frame));
  }

  /** Ends all calls after the connection is lost. The peer may have run them or not. */
  lose(): void {
    this.#pending.rejectAll((method) => {
      const text = `the connection to ${this.#peer} was lost while ${method} ran`;
      return new EvenkeelError('outcome_unknown', text, { outcome: 'unknown' });
    });
  }
}

/** Encodes an error for the wire. */
export function encodeFailure(id: number, error: unknown): FailureFrame {
  if (error instanceof EvenkeelError) {
    const { code, message, data } = error;
    return { kind: 'failure', id, code, message, data: JSON.stringify(data) };
  }
  const message = messageOf(error);
  return { kind: 'failure', id, code: 'internal', message, data: '{}' };
}

/**
 * Decodes an error. A code that this release does not know becomes `internal`; data that is not an object is dropped.
 */
function decodeFailure(frame: FailureFrame): EvenkeelError {
  const code: ErrorCode = Object.hasOwn(ERRORS, frame.code) ? (frame.code as ErrorCode) : 'internal';
  return new EvenkeelError(code, frame.message, parseErrorData(frame.data));
}

function parseErrorData(text: string): Record<string, unknown> {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return {};
    return Object.fromEntries(Object.entries(value).filter(([key]) => key !== '__proto__'));
  } catch {
    return {};
  }
}
