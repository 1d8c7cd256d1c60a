import type { Clock } from './clock.ts';

/** Rows per slice: two or three milliseconds of counting. */
const ROWS_PER_SLICE = 2_000;

/** Resolves in a later turn of the event loop, so that long work lets other work run. */
export function nextTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.defer(resolve));
}

/** Calls `each` for every row and lets the thread do other work between slices. */
export async function inSlices<Row>(
  rows: readonly Row[],
  clock: Clock,
  each: (row: Row) => void,
  rowsPerSlice = ROWS_PER_SLICE,
): Promise<void> {
  for (let at = 0; at < rows.length; at += rowsPerSlice) {
    if (at > 0) await nextTurn(clock);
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
    if (n % stepsPerTurn === 0) await nextTurn(clock);
  }
}
