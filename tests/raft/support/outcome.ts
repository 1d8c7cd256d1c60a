/** Follows a promise. `now` is `open`, its value, or the code of its error (the message, if it has none). */
export function outcomeOf(promise: Promise<unknown>): { readonly now: unknown } {
  const outcome: { now: unknown } = { now: 'open' };
  promise.then(
    (value) => (outcome.now = value),
    (error: Error & { code?: string }) => (outcome.now = error.code ?? error.message),
  );
  return outcome;
}

/** Lets everything run that waits only for promises. */
export function flush(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

/** Makes what calls it wait while it is closed. */
export class Gate {
  #waiting: (() => void)[] | null = null;

  close(): void {
    this.#waiting ??= [];
  }

  async pass(): Promise<void> {
    const waiting = this.#waiting;
    if (waiting !== null) await new Promise<void>((resolve) => waiting.push(resolve));
  }

  open(): Promise<void> {
    for (const resume of this.#waiting ?? []) resume();
    this.#waiting = null;
    return flush();
  }
}
