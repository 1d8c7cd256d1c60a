import { nextEpoch, withAim, withHome, withoutLapses } from '../../placement/model/index.ts';
import { ADOPTED, adoptionProblem, MAX_DETAIL_CHARS, type CommandOf } from '../command/index.ts';
import type { AssignmentRow, ClusterState } from '../state/index.ts';
import { cut, done, refuse, type Outcome } from './outcome.ts';
import { servedBefore } from './row.ts';

/** Makes a copy the leader of a shard and its only copy in sync, at a new epoch. The other copies follow it. */
export function adoptShard(state: ClusterState, command: CommandOf<'adoptShard'>): Outcome {
  const { shard, broker, incarnation, expectedGeneration, loss, copy } = command;
  const problem = adoptionProblem(state, command);
  if (problem !== null) return refuse(problem.code, problem.message);
  const row = state.assignments.get(shard) as AssignmentRow;
  if (row.generation !== expectedGeneration)
    return refuse('stale', `${shard} is at generation ${row.generation}, not ${expectedGeneration}`);
  if (state.brokers.get(broker)?.incarnation !== incarnation)
    return refuse('stale', `broker ${broker} has registered again, perhaps with other data: try again`);
  const generation = nextEpoch(row.generation, state.epochFloor);
  state.noteEvent({ event: 'leader_needed', shard });
  state.putAssignment({
    ...withoutLapses(withHome(withAim(row, undefined), undefined)),
    leader: broker,
    replicas: row.replicas.includes(broker) ? row.replicas : [broker, ...row.replicas],
    inSync: [broker],
    generation,
    epoch: generation,
    state: 'assigning',
    move: null,
    drained: false,
    stagedIncarnation: null,
    served: servedBefore(row),
    ...(copy !== undefined && { resumed: { epoch: generation, ...copy } }),
    decision: {
      step: 'promote',
      reason: 'operator',
      rule: ADOPTED,
      detail: cut(loss, MAX_DETAIL_CHARS),
      revision: state.appliedIndex,
    },
  });
  return done({ shard });
}
