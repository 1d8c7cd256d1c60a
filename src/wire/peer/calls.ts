import { MAX_CALL_BYTES } from '../../node/index.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import { ERRORS, EvenkeelError, type ErrorCode } from '../../errors.ts';
import { type AnswerFrame, type FailureFrame, type RequestFrame } from './codec.ts';

/** The most calls to one peer without a response. */
export const MAX_PENDING_CALLS = 4_096;

interface PendingCall {
  readonly method: string;
  readonly resolve: (result: Uint8Array) => void;
  readonly reject: (error: EvenkeelError) => void;
  readonly timer: Timer;
}

/** Calls to one peer. Each ends exactly once: with its response, at its deadline, or when the connection is lost. */
export class OutgoingCalls {
  readonly #clock: Clock;
  readonly #peer: string;
  readonly #pending = new Map<number, PendingCall>();
  #lastId = 0;

  constructor(clock: Clock, peer: string) {
    this.#clock = clock;
    this.#peer = peer;
  }

  /** Starts a call. `send` puts the request on the wire; if it throws, the request was never sent. */
  start(
    call: { method: string; params: Uint8Array; deadlineMs: number },
    send: (frame: RequestFrame) => void,
  ): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const { method, params, deadlineMs } = call;
      if (params.byteLength > MAX_CALL_BYTES) {
        throw new EvenkeelError(
          'limit_exceeded',
          `the parameters of ${method} have ${params.byteLength} bytes; the limit is ${MAX_CALL_BYTES}`,
        );
      }
      if (this.#pending.size >= MAX_PENDING_CALLS) {
        const text = `${MAX_PENDING_CALLS} calls to ${this.#peer} already wait for a response; retry`;
        throw new EvenkeelError('overloaded', text);
      }
      const id = this.#lastId + 1;
      send({ kind: 'request', id, method, deadlineMs: Math.ceil(deadlineMs), params });
      this.#lastId = id;
      const timer = this.#clock.setTimeout(() => this.#expire(id), deadlineMs);
      this.#pending.set(id, { method, resolve, reject, timer });
    });
  }

  /** Ends the call with its response. Returns false if no call waits for it: it arrived after the deadline. */
  settle(frame: AnswerFrame | FailureFrame): boolean {
    const call = this.#take(frame.id);
    if (call === null) return false;
    if (frame.kind === 'answer') call.resolve(frame.result);
    else call.reject(errorOf(frame));
    return true;
  }

  /** Ends all calls after the connection is lost. The peer may have run them or not. */
  lose(): void {
    for (const id of this.#pending.keys()) {
      const call = this.#take(id);
      const text = `the connection to ${this.#peer} was lost while ${call?.method} ran`;
      call?.reject(new EvenkeelError('outcome_unknown', text, { outcome: 'unknown' }));
    }
  }

  #expire(id: number): void {
    const call = this.#take(id);
    const text = `${this.#peer} did not respond to ${call?.method} before the deadline`;
    call?.reject(new EvenkeelError('deadline_exceeded', text, { outcome: 'unknown' }));
  }

  #take(id: number): PendingCall | null {
    const call = this.#pending.get(id);
    if (call === undefined) return null;
    this.#pending.delete(id);
    this.#clock.clearTimeout(call.timer);
    return call;
  }
}

/** Encodes an error for the wire. */
export function failureOf(id: number, error: unknown): FailureFrame {
  if (error instanceof EvenkeelError) {
    const { code, message, data } = error;
    return { kind: 'failure', id, code, message, data: JSON.stringify(data) };
  }
  const message = error instanceof Error ? error.message : String(error);
  return { kind: 'failure', id, code: 'internal', message, data: '{}' };
}

/**
 * Decodes an error. A code that this release does not know becomes `internal`; data that is not an object is dropped.
 */
function errorOf(frame: FailureFrame): EvenkeelError {
  const code: ErrorCode = Object.hasOwn(ERRORS, frame.code) ? (frame.code as ErrorCode) : 'internal';
  return new EvenkeelError(code, frame.message, dataOf(frame.data));
}

function dataOf(text: string): Record<string, unknown> {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return {};
    return Object.fromEntries(Object.entries(value).filter(([key]) => key !== '__proto__'));
  } catch {
    return {};
  }
}
