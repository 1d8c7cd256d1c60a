import type { Move } from '../../steps.ts';
import { TO_CONFIRM } from '../throttle/beside-others.ts';
import type { Cluster } from '../polls/cluster.ts';
import { Streak } from '../polls/streak.ts';
import type { Context } from '../context.ts';

/** How often the run makes changes at its end, before it says what is left. */
const MOST_CHANGES = 5;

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
  let changesLeft = MOST_CHANGES + (isShared ? throttles.topics.length + TO_CONFIRM.polls : 0);
  const quiet = new Streak(isShared ? TO_CONFIRM : { ms: 0, polls: 0 }, context);
  let cluster = seen;
  for (let round = 0; changesLeft > 0; round++) {
    const hasActed = await pace.retried(async (isFirstTry) => {
      if (!isFirstTry) cluster = await fullPolls.poll();
      const hasReleased =
        !fullPolls.isInFlight && (await throttles.release(cluster, round === 0, quiet.isLongEnough));
      return (await elections.electPreferred(moves, cluster)) || hasReleased;
    });
    if (hasActed) changesLeft--;
    else if (quiet.isLongEnough) break;
    quiet.see(!hasActed);
    if (round > 0) await pace.pauseAfterPoll(hasActed ? round : 0);
    cluster = await pace.retried(() => pace.timed(() => fullPolls.poll()));
  }
  return cluster;
}
