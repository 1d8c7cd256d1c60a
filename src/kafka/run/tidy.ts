import type { Move } from '../steps.ts';
import type { Cluster } from './cluster.ts';
import type { Context } from './context.ts';

const MOST_ROUNDS = 5;

/**
 * Ends a run or a cancellation: removes the throttle unless a move is in flight, and elects the preferred
 * leaders of the moves. It polls again after each try, and returns the last poll.
 *
 * @param seen A poll of all topics.
 */
export async function tidy(context: Context, seen: Cluster, moves: readonly Move[]): Promise<Cluster> {
  const { observer, throttles, elections, pace } = context;
  let cluster = seen;
  for (let round = 0; round < MOST_ROUNDS; round++) {
    const hasActed = await pace.retried(async (isFirstTry) => {
      if (!isFirstTry) cluster = await observer.poll();
      const hasReleased = !observer.isInFlight && (await throttles.release(cluster, round === 0));
      return (await elections.mend(moves, cluster)) || hasReleased;
    });
    if (!hasActed) break;
    if (round > 0) await pace.pause(round);
    cluster = await pace.retried(() => observer.poll());
  }
  return cluster;
}
