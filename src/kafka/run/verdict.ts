import { EvenkeelError } from '../../errors.ts';
import { counted } from '../../platform/text/counted.ts';
import { nameOf, type Note, type Partition } from '../model.ts';
import type { Move, Steps } from '../steps.ts';
import { listed, noteOn } from '../words.ts';
import { partitionIn, type Cluster } from './cluster.ts';
import type { Outcome } from './context.ts';
import { standingOf } from './standing.ts';

/** What a run has done, and what it saw at its end. */
export interface RunResult {
  /** The partitions that it has moved, or seen arrive. */
  readonly moved: number;
  /** The partitions that were at their targets before. */
  readonly alreadyDone: number;
  /** The partitions that it has left as they are. The notes name them. */
  readonly skipped: number;
  /** The removed brokers, which it has seen without a replica in any topic. */
  readonly emptied: readonly number[];
  /** The demoted brokers, which it has seen lead no partition. */
  readonly demoted: readonly number[];
  readonly notes: readonly Note[];
}

/**
 * Compares the last look at all topics with the plan.
 * @throws EvenkeelError `conflict` if a removed broker has a replica, or a demoted one leads
 */
export function verdictOn(plan: Steps, outcomes: ReadonlyMap<Move, Outcome>, cluster: Cluster): RunResult {
  const partitions = [...cluster.topics.values()].flatMap((topic) => topic.partitions);
  const problems = [
    ...plan.removed.flatMap((id) => {
      const kept = partitions.filter(({ replicas }) => replicas.includes(id));
      return problemOf(kept, `do not retire broker ${id}: it still has ${counted(kept.length, 'replica')}`);
    }),
    ...plan.demoted.flatMap((id) => {
      const led = partitions.filter(({ state }) => state?.leader === id);
      return problemOf(led, `broker ${id} still leads ${counted(led.length, 'partition')}`);
    }),
  ];
  if (problems.length > 0) {
    throw new EvenkeelError(
      'conflict',
      `the steps have ended, but ${problems.join('; ')}. Describe all topics again, and make a new plan`,
    );
  }
  const moves = (...wanted: Outcome[]): Move[] =>
    [...outcomes].flatMap(([move, outcome]) => (wanted.includes(outcome) ? [move] : []));
  const arrived = moves('moved', 'found');
  const standings = new Map(arrived.map((move) => [move, standingOf(move, cluster, plan)]));
  const changedSince = arrived.filter((move) => !['done', 'gone'].includes(standings.get(move)!));
  const unelected = arrived.filter(
    (move) => standings.get(move) === 'done' && partitionIn(cluster, move)!.state!.leader !== move.to[0],
  );
  const gone = [...new Set(moves('gone').map(({ topic }) => topic))];
  return {
    moved: moves('moved').length,
    alreadyDone: moves('found').filter(({ from, to }) => from.join() !== to.join()).length,
    skipped: outcomes.size - arrived.length,
    emptied: plan.removed,
    demoted: plan.demoted,
    notes: [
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

function problemOf(partitions: readonly Partition[], text: string): string[] {
  return partitions.length === 0 ? [] : [`${text} (${listed(partitions.map(nameOf))})`];
}
