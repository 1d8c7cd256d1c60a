// Parsing and copying a large document takes milliseconds, and the promises between two edits give timers and sockets no
// turn. A queue of edits would therefore hold up the heartbeats, and cost the worker its lease.
import type { Clock } from '../../platform/clock.ts';

// A program's test may fake the timers later. Its changes must not hang until it advances them.
const { setImmediate } = globalThis;

/** For how long work on documents may go on in one turn of the event loop, ms. */
const SLICE_MS = 5;

/** All keys and stores of the process share one slice, so that many busy keys do not add up. */
let slice: { readonly beganAtMs: number; readonly ended: Promise<void> } | null = null;

/**
 * Calls `work` now, or in a later turn of the event loop if the present one has been long enough. No `await` comes between
 * the look at the clock and the call, since all callers who wake together would otherwise pass.
 */
export function inSlice<T>(clock: Clock, work: () => T): T | Promise<T> {
  slice ??= {
    beganAtMs: clock.now(),
    ended: new Promise((resolve) => setImmediate(() => endSlice(resolve))),
  };
  return clock.now() - slice.beganAtMs <= SLICE_MS ? work() : slice.ended.then(() => inSlice(clock, work));
}

function endSlice(resolve: () => void): void {
  slice = null;
  resolve();
}
