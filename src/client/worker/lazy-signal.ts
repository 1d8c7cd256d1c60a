import { getEventListeners, setMaxListeners } from 'node:events';
import { fieldOf } from '../../platform/thrown.ts';

/**
 * An `AbortController` that is created only when its signal is first asked for, because signals are slow to
 * create and to abort.
 */
export class LazySignal {
  #controller: AbortController | null = null;
  #isAborted = false;
  /** Whether the signal had a listener when it aborted. */
  wasHeard = false;

  get isAborted(): boolean {
    return this.#isAborted;
  }

  /** The signal. It accepts any number of listeners without a warning. */
  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      setMaxListeners(0, this.#controller.signal);
      if (this.#isAborted) this.#controller.abort();
    }
    return this.#controller.signal;
  }

  /**
   * Whether an error may come from this signal's abort. Some drivers throw an `AbortError` of their own, without its reason.
   * Any other `DOMException` is taken for the abort of another signal.
   */
  explains(thrown: unknown): boolean {
    if (!this.#isAborted || this.#controller === null) return false;
    const root = fieldOf(thrown, 'cause') ?? thrown;
    return root instanceof DOMException
      ? root === this.signal.reason
      : fieldOf(root, 'name') === 'AbortError';
  }

  abort(): void {
    if (this.#isAborted) return;
    this.#isAborted = true;
    this.wasHeard =
      this.#controller !== null && getEventListeners(this.#controller.signal, 'abort').length > 0;
    this.#controller?.abort();
  }
}
