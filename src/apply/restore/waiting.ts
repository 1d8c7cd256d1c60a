import {
  nextEpoch,
  shardKey,
  withAim,
  withCopyFacts,
  withHome,
  type Assignment,
  type Resource,
} from '../../../placement/model/index.ts';
import { awaitedBrokers, type CommandOf } from '../../command/index.ts';
import { waitsForDisks, type AssignmentRow, type ClusterState } from '../../state/index.ts';
import { done, refuse, type Outcome, type Sliced } from '../outcome.ts';

/** Returns the row of a shard that no copy leads until the brokers have said what they have. */
export function waitingRow(
  state: ClusterState,
  { shard, leader, replicas, generation }: Pick<Assignment, 'shard' | 'leader' | 'replicas' | 'generation'>,
  rule: string,
): Omit<AssignmentRow, 'revision'> {
  const detail = 'after a restore, it waits until the brokers have said which copy is the newest';
  return {
    shard,
    leader,
    replicas,
    inSync: [],
    generation,
    epoch: generation,
    state: 'assigning',
    failedMoves: 0,
    move: null,
    drained: false,
    stagedIncarnation: null,
    served: 'before',
    decision: { step: 'place', reason: 'restore', rule, detail, revision: state.appliedIndex },
  };
}

/**
 * Gives a waiting row to each unplaced shard of a durable resource. Otherwise the planner would place the
 * shard empty.
 */
export function* reserveUnplaced(
  state: ClusterState,
  resource: Resource,
  broker: string,
  rule: string,
): Sliced<void> {
  if (!resource.durable) return;
  const generation = state.maxGeneration + 1;
  for (let number = 0; number < resource.shards; number++) {
    const shard = shardKey(resource, number);
    if (!state.assignments.has(shard))
      state.putAssignment(waitingRow(state, { shard, leader: broker, replicas: [broker], generation }, rule));
    yield;
  }
}

/**
 * Adds a broker to a waiting row, and raises the row's generation above the epochs of that broker's records.
 */
export function addCopy(state: ClusterState, row: AssignmentRow, broker: string, lastEpoch: number): void {
  const isNamed = row.replicas.includes(broker);
  if (isNamed && lastEpoch < row.generation) return;
  const generation = Math.max(row.generation, lastEpoch) + 1;
  state.putAssignment({ ...row, replicas: isNamed ? row.replicas : [...row.replicas, broker], generation });
}

/**
 * Ends the wait of shards after a restore, with the copies that the Raft leader has chosen. A shard that has
 * changed since that choice is skipped.
 */
export function* resumeShards(state: ClusterState, { shards }: CommandOf<'resumeShards'>): Sliced<Outcome> {
  const [awaited] = awaitedBrokers(state);
  if (awaited !== undefined) return refuse('stale', `broker ${awaited} has not said what it has`);
  for (const { shard, expectedGeneration, replicas, inSync, records, lastEpoch } of shards) {
    const row = state.assignments.get(shard);
    const [leader] = inSync;
    if (row?.generation === expectedGeneration && waitsForDisks(row) && leader !== undefined) {
      const detail = `after a restore, ${leader} had the newest copy, with ${records} records`;
      const generation = nextEpoch(row.generation, state.epochFloor);
      state.putAssignment({
        ...withHome<AssignmentRow>(withAim(withCopyFacts({ ...row, replicas }, row), undefined), undefined),
        leader,
        replicas,
        inSync,
        generation,
        epoch: generation,
        state: 'assigning',
        move: null,
        ...(lastEpoch !== undefined && { resumed: { epoch: generation, lastEpoch, end: records } }),
        decision: {
          step: 'promote',
          reason: 'restore',
          rule: 'newest_copy',
          detail,
          revision: state.appliedIndex,
        },
      });
    }
    yield;
  }
  state.noteEvent({ event: 'imported' });
  return done({});
}
