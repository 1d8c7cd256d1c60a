import { monitorEventLoopDelay, type Histogram } from 'node:perf_hooks';

/** The period of the timer whose delay is measured. */
export const LOOP_RESOLUTION_MS = 10;
/** At least as long as the usual scrape intervals, so that every scraper sees every stall. */
const WINDOW_MS = 60_000;

/**
 * Measures the time between the runs of a timer, until the process ends. Two histograms record it, and are emptied in
 * turn by the clock, never by a reader.
 * @returns a function that gives the older one, which covers the last one to two minutes
 */
export function watchLoopDelay(): () => Histogram {
  let older = monitorEventLoopDelay({ resolution: LOOP_RESOLUTION_MS });
  let newer = monitorEventLoopDelay({ resolution: LOOP_RESOLUTION_MS });
  older.enable();
  newer.enable();
  setInterval(() => {
    older.reset();
    [older, newer] = [newer, older];
  }, WINDOW_MS).unref();
  return () => older;
}
