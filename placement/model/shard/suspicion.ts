/** The crashes of the workers that had a shard. A worker that is blocked or cut off looks the same. */
export interface Suspicion {
  readonly crashes: number;
  /**
   * The number of crashes on a different worker that was already running at the previous crash. One machine
   * in a crash loop does not add to this count.
   */
  readonly independent: number;
  /**
   * The number of crashes in between that did not involve this shard, but hit other workers of its resource.
   */
  readonly missed: number;
  /** The workers of the last few crashes, the latest last. */
  readonly on: readonly string[];
  /** Cluster time of the last crash, ms. */
  readonly atMs: number;
}
