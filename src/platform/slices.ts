import type { Clock } from './clock.ts';

/** How long a slice may hold the thread. One row can cost a thousand times as much as another. */
const SLICE_MS = 5;
/** The most rows in a slice. Virtual time stands still during work, and a simulation must interleave it too. */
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
  for (let at = 0; at < rows.length;) {
    if (at > 0) await nextTurn(clock);
    const end = Math.min(rows.length, at + rowsPerSlice);
    const deadline = clock.now() + SLICE_MS;
    do each(rows[at++]!);
    while (at < end && clock.now() < deadline);
  }
}

/** Like `rows.map(to)` for a `to` that returns a promise, although it only computes. */
export async function mapAwaitedInSlices<Row, T>(
  rows: readonly Row[],
  clock: Clock,
  to: (row: Row) => Promise<T>,
): Promise<T[]> {
  const mapped: T[] = [];
  let deadline = clock.now() + SLICE_MS;
  for (const row of rows) {
    if (clock.now() >= deadline) {
      await nextTurn(clock);
      deadline = clock.now() + SLICE_MS;
    }
    mapped.push(await to(row));
  }
  return mapped;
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

/** Runs a generator of short steps to its end, and lets the thread do other work between slices. */
export async function stepsInSlices<T>(steps: Generator<void, T, void>, clock: Clock): Promise<T> {
  for (;;) {
    const deadline = clock.now() + SLICE_MS;
    for (let n = 0; n < ROWS_PER_SLICE && (n === 0 || clock.now() < deadline); n++) {
      const step = steps.next();
      if (step.done === true) return step.value;
    }
    await nextTurn(clock);
  }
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
