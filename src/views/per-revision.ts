import type { Clock } from '../platform/clock.ts';
import type { StateView } from '../state/index.ts';

/**
 * Wraps a function of the whole state, so that it runs once for each revision. All callers share the result, and
 * must not modify it.
 */
export function perRevision<T>(
  take: (state: StateView, clock: Clock) => T,
): (state: StateView, clock: Clock) => T {
  const taken = new WeakMap<StateView, { readonly revision: number; readonly value: T }>();
  return (state, clock) => {
    const { revision } = state;
    const last = taken.get(state);
    if (last?.revision === revision) return last.value;
    const value = take(state, clock);
    taken.set(state, { revision, value });
    return value;
  };
}
