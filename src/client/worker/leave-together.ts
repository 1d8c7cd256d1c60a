import type { Clock, Timer } from '../../platform/clock.ts';

const REVIEW_MS = 10;

interface Leaving {
  readonly mayCall: boolean;
  /** Delays the shard's save until the returned function is called. */
  hold(): () => void;
}

/**
 * Keeps shards that have no next owner open for each other's calls, until all their work has ended. An idle shard would otherwise
 * leave at once, and a call to it would wait for a worker that starts only after this one has stopped.
 */
export function leaveTogether(shards: readonly Leaving[], clock: Clock, handOverMs: number): void {
  if (!shards.some(({ mayCall }) => mayCall)) return;
  const releases = shards.map((shard) => shard.hold());
  const release = (): void => {
    for (const timer of [review, limit]) clock.clearTimeout(timer);
    for (const each of releases) each();
  };
  const reviewSoon = (): Timer =>
    clock.setTimeout(() => {
      if (shards.some(({ mayCall }) => mayCall)) review = reviewSoon();
      else release();
    }, REVIEW_MS);
  let review = reviewSoon();
  // This timer is set before those of the shards, so that an idle shard does not report a hand-over that took too long.
  const limit = clock.setTimeout(release, handOverMs);
}
