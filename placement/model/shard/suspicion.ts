/** The crashes of the workers that had a shard. A worker that is blocked or cut off looks the same. */
export interface Suspicion {
  readonly crashes: number;
  /** Those that cannot be the same machine again: another worker, which ran before the last crash. */
  readonly independent: number;
  /** The crashes of other workers of its resource in between. */
  readonly missed: number;
  /** The workers of the last few crashes, the latest last. */
  readonly on: readonly string[];
  /** Cluster time of the last crash, ms. */
  readonly atMs: number;
}
