import type { Clock, Timer } from '../../platform/clock.ts';

/** The longest wait, ms. It delays every save, and a supervisor may allow a stop only ten seconds. */
const LONGEST_MS = 1_000;
const REVIEW_MS = 10;

interface Leaving {
  readonly mayCall: boolean;
  /** Delays the shard's save until the returned function is called. */
  awaitOthers(): () => void;
}

/**
 * Keeps shards that have no next owner open for each other's calls, until all their work has ended or a second has passed. An idle
 * shard would otherwise leave at once, and a call to it would wait for a worker that starts only after this one has stopped.
 */
export function leaveTogether(shards: readonly Leaving[], clock: Clock, handOverMs: number): void {
  if (!shards.some(({ mayCall }) => mayCall)) return;
  const releases = shards.map((shard) => shard.awaitOthers());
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
  const limit = clock.setTimeout(release, Math.min(LONGEST_MS, handOverMs / 2));
}
