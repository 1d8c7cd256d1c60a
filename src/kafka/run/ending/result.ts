import { EvenkeelError } from '../../../errors.ts';
import { nameOf, type Note } from '../../model.ts';
import { topicsOf, type Move } from '../../steps.ts';
import { listed, noteOn } from '../../words.ts';
import { partitionIn, type Cluster } from '../polls/cluster.ts';
import type { Context, Outcome } from '../context.ts';
import type { EmptiedBrokers } from './emptied-brokers.ts';
import { assessProgress } from '../partition-progress.ts';

/** What a run has done, and what it saw at its end. */
export interface RunResult {
  /** How many partitions the run has moved, or has seen arrive. */
  readonly moved: number;
  /** How many partitions were at their targets before the run. */
  readonly alreadyDone: number;
  /** How many partitions the run has left as they are. The notes name them. */
  readonly skipped: number;
  /** The removed brokers whose log directories the run has seen empty. */
  readonly emptied: readonly number[];
  /** The demoted brokers that the run has seen lead no partition. */
  readonly demoted: readonly number[];
  readonly notes: readonly Note[];
}

/**
 * Compares the last poll of all topics with the plan, and returns the result of the run.
 * @throws EvenkeelError `unavailable` if elections have had no effect, or a topic is hidden
 */
export function resultOf(
  { plan, options, outcomes, elections }: Context,
  cluster: Cluster,
  brokers: EmptiedBrokers,
): RunResult {
  const moves = (...wanted: Outcome[]): Move[] =>
    [...outcomes].flatMap(([move, outcome]) => (wanted.includes(outcome) ? [move] : []));
  const arrived = moves('moved', 'found');
  const progress = new Map(arrived.map((move) => [move, assessProgress(move, cluster, plan)]));
  const changedSince = arrived.filter((move) => !['done', 'gone'].includes(progress.get(move)!));
  const unelected = arrived.filter(
    (move) => progress.get(move) === 'done' && partitionIn(cluster, move)!.state!.leader !== move.to[0],
  );
  elections.check(unelected, cluster);
  const unchecked = topicsOf(arrived).filter((topic) => cluster.unseen.has(topic));
  const hidden = unchecked.filter((topic) => cluster.hidden.has(topic));
  if (hidden.length > 0 && options.keepGoing !== true) {
    const message = `the steps have ended, but the run cannot check ${listed(hidden)}, which the brokers have and Kafka does not list. Let the user of --command-config describe all topics, and run the plan again`;
    throw new EvenkeelError('unavailable', message);
  }
  const gone = [...new Set(moves('gone').map(({ topic }) => topic))];
  return {
    moved: moves('moved').length,
    alreadyDone: moves('found').filter(({ from, to }) => from.join() !== to.join()).length,
    skipped: outcomes.size - arrived.length,
    emptied: brokers.emptied,
    demoted: brokers.demoted,
    notes: [
      ...brokers.notes,
      ...noteOn(
        'not_confirmed',
        'Kafka no longer lists these topics, so their end was not checked',
        unchecked,
      ),
      ...noteOn('topic_gone', 'the run skipped topics that were deleted or created again', gone),
      ...noteOn(
        'changed',
        'somebody else has changed these partitions, so they are not where the plan puts them',
        [...moves('changed'), ...changedSince].map(nameOf),
      ),
      ...noteOn('blocked', 'the run skipped partitions that could not start', moves('blocked').map(nameOf)),
      ...noteOn(
        'not_elected',
        'these partitions are not led by their preferred leader. Run the plan again once that replica is in sync',
        unelected.map(nameOf),
      ),
    ],
  };
}
