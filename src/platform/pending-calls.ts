import type { Clock, Timer } from './clock.ts';

/** How long a call waits for its answer. */
interface TimeLimit {
  readonly clock: Clock;
  readonly ms: number;
  /** Called when the time is up. Returns the error with which the call rejects. */
  readonly expired: () => Error;
}

interface Call<Answer> {
  readonly name: string;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: Error) => void;
  readonly timeout: { readonly clock: Clock; readonly timer: Timer } | undefined;
}

/**
 * The calls on one connection that wait for an answer, numbered from 1. Each call ends exactly once: with its answer, at its
 * time limit, or with `rejectAll`.
 */
export class PendingCalls<Answer> {
  readonly #calls = new Map<number, Call<Answer>>();
  #lastId = 0;

  get size(): number {
    return this.#calls.size;
  }

  /**
   * Starts a call, and returns its answer.
   *
   * @param name what `rejectAll` can call it in a message.
   * @param send sends the request with this id. If it throws, the call rejects with that error.
   */
  start(name: string, send: (id: number) => void, limit?: TimeLimit): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const id = ++this.#lastId;
      const timeout = limit && {
        clock: limit.clock,
        timer: limit.clock.setTimeout(() => this.reject(id, limit.expired()), limit.ms),
      };
      this.#calls.set(id, { name, resolve, reject, timeout });
      try {
        send(id);
      } catch (error) {
        this.#take(id);
        throw error;
      }
    });
  }

  /** Ends a call with its answer. Returns `false` if no call with this id waits. */
  resolve(id: number, answer: Answer): boolean {
    const call = this.#take(id);
    call?.resolve(answer);
    return call !== undefined;
  }

  /** Ends a call with an error. Returns `false` if no call with this id waits. */
  reject(id: number, error: Error): boolean {
    const call = this.#take(id);
    call?.reject(error);
    return call !== undefined;
  }

  rejectAll(errorOf: (name: string) => Error): void {
    for (const [id, { name }] of this.#calls) this.reject(id, errorOf(name));
  }

  #take(id: number): Call<Answer> | undefined {
    const call = this.#calls.get(id);
    this.#calls.delete(id);
    call?.timeout?.clock.clearTimeout(call.timeout.timer);
    return call;
  }
}
