/**
 * How long the shards of a silent owner wait at the default timings, ms. A node reports the time only if it
 * is longer.
 */
export const DEFAULT_FAILOVER_MS = 6_500;
/** The time that a request's deadline allows for an election, and for the next owner to start, ms. */
const SPARE_MS = 5_000;

/**
 * Returns the default deadline of a request, ms. It covers two failovers, since an election at the end of one
 * makes the wait begin again.
 */
export function deadlineFor(failoverMs: number): number {
  return Math.ceil(2 * Math.max(failoverMs, DEFAULT_FAILOVER_MS) + SPARE_MS);
}
