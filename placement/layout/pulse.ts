// A layout is one synchronous call that can take minutes. Its searches therefore give a *pulse* at each step, at which the
// caller can do other work. A listener returns nothing, so it cannot change a decision.
let listener: (() => void) | null = null;

/** Runs synchronous work, and calls `onPulse` at each step of its layouts. With `null`, nobody hears those steps. */
export function withPulses<T>(onPulse: (() => void) | null, work: () => T): T {
  const outer = listener;
  listener = onPulse;
  try {
    return work();
  } finally {
    listener = outer;
  }
}

export function pulse(): void {
  listener?.();
}
