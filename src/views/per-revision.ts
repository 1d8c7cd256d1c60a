import type { Clock } from '../platform/clock.ts';
import type { StateView } from '../state/index.ts';

/**
 * Wraps a function that visits the whole state, so that it runs once per revision and all callers share the
 * result. They must not modify it.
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

/** Rows per slice: two or three milliseconds of counting. */
const ROWS_PER_SLICE = 2_000;

/** Calls `each` for every row and lets the thread do other work between slices. */
export async function inSlices<Row>(
  rows: readonly Row[],
  clock: Clock,
  each: (row: Row) => void,
  rowsPerSlice = ROWS_PER_SLICE,
): Promise<void> {
  for (let at = 0; at < rows.length; at += rowsPerSlice) {
    if (at > 0) await new Promise<void>((resolve) => clock.defer(resolve));
    for (const row of rows.slice(at, at + rowsPerSlice)) each(row);
  }
}

/** Like `rows.map(to)`, in slices. */
export async function mapInSlices<Row, T>(
  rows: readonly Row[],
  clock: Clock,
  to: (row: Row) => T,
): Promise<T[]> {
  const mapped: T[] = [];
  await inSlices(rows, clock, (row) => mapped.push(to(row)));
  return mapped;
}

/**
 * Runs a generator to its end, by default one step per turn.
 * @returns its result
 */
export async function inTurns<T>(
  steps: Generator<void, T, void>,
  clock: Clock,
  stepsPerTurn = 1,
): Promise<T> {
  for (let n = 1; ; n++) {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (n % stepsPerTurn === 0) await new Promise<void>((resolve) => clock.defer(resolve));
  }
}
