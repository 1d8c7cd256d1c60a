import type { Move } from '../../steps.ts';
import { POLLS_TO_CONFIRM } from '../throttle/beside-others.ts';
import type { Cluster } from '../polls/cluster.ts';
import type { Context } from '../context.ts';

const MOST_ROUNDS = 5;

/**
 * Ends a run or a cancellation: removes the throttle unless a move is in flight, and elects the preferred
 * leaders of the moves. It polls again after each try, and returns the last poll.
 *
 * @param seen A poll of all topics.
 */
export async function tidy(context: Context, seen: Cluster, moves: readonly Move[]): Promise<Cluster> {
  const { fullPolls, neighbours, throttles, elections, pace } = context;
  // More rounds are needed beside another run. Each round then changes only a few lists, and the other run
  // may write our removed entries back.
  const isShared = neighbours.areExpected && seen.brokers !== null && throttles.hasClaims;
  const mostRounds = MOST_ROUNDS + (isShared ? throttles.topics.length + 3 * POLLS_TO_CONFIRM : 0);
  let cluster = seen;
  let pollsToGo = isShared ? POLLS_TO_CONFIRM : 0;
  for (let round = 0; round < mostRounds; round++) {
    const hasActed = await pace.retried(async (isFirstTry) => {
      if (!isFirstTry) cluster = await fullPolls.poll();
      const hasReleased =
        !fullPolls.isInFlight && (await throttles.release(cluster, round === 0, pollsToGo === 0));
      return (await elections.electPreferred(moves, cluster)) || hasReleased;
    });
    if (hasActed) pollsToGo = isShared ? POLLS_TO_CONFIRM : 0;
    else if (pollsToGo-- === 0) break;
    if (round > 0) await pace.pause(hasActed ? round : 0);
    cluster = await pace.retried(() => fullPolls.poll());
  }
  return cluster;
}
