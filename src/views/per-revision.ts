import type { Clock } from '../platform/clock.ts';
import type { StateView } from '../state/index.ts';

/**
 * Wraps a function that visits the whole state, so that it runs once for each revision. All callers share the
 * result, and must not modify it.
 */
export function perRevisionInSlices<T>(
  take: (state: StateView, clock: Clock) => Promise<T>,
): (state: StateView, clock: Clock) => Promise<T> {
  const taken = new WeakMap<StateView, { readonly revision: number; readonly value: Promise<T> }>();
  return (state, clock) => {
    const { revision } = state;
    const last = taken.get(state);
    if (last?.revision === revision) return last.value;
    const value = take(state, clock);
    taken.set(state, { revision, value });
    return value;
  };
}
