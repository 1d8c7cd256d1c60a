/** How long the shards of a silent owner wait at the default timings, ms. A node names the time only if it is longer. */
export const DEFAULT_FAILOVER_MS = 6_500;
/** For an election, and for the next owner to start, ms. */
const SPARE_MS = 5_000;

/** Returns the default deadline of a request, ms. An election at the end of a failover makes its wait begin again. */
export function deadlineFor(failoverMs: number): number {
  return Math.ceil(2 * Math.max(failoverMs, DEFAULT_FAILOVER_MS) + SPARE_MS);
}
