import { setMaxListeners } from 'node:events';

/** An `AbortController` that exists only once somebody asks for its signal, because a signal is slow to make and to abort. */
export class LazySignal {
  #controller: AbortController | null = null;
  #isAborted = false;

  get isAborted(): boolean {
    return this.#isAborted;
  }

  /** Takes any number of listeners. */
  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      setMaxListeners(0, this.#controller.signal);
      if (this.#isAborted) this.#controller.abort();
    }
    return this.#controller.signal;
  }

  abort(): void {
    this.#isAborted = true;
    this.#controller?.abort();
  }
}
