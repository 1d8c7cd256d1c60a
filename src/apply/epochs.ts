// Epochs are derived from the time of their log entry, because a counter would go back if the state were
// restored (docs/internals/histories.md).
import { changeAfterReopening, splitShard } from '../../placement/model/index.ts';
import { COUNTS_PER_MS, MAX_KEPT_COUNTER, MAX_RAISED_EPOCH, type CommandOf } from '../command/index.ts';
import { inShardOrder, type ClusterState } from '../state/index.ts';
import { done, refuse, type Outcome, type Sliced } from './outcome.ts';
import { FINDS_PER_WRITE, rewrite } from './row.ts';

/**
 * Returns the lowest epoch that an entry may open. A clock that is centuries ahead is ignored, since it would
 * use up the counters.
 *
 * @param wallMs The time of the entry, in ms since 1970.
 */
export function epochFloorAt(wallMs: number): number {
  const floor = wallMs * COUNTS_PER_MS;
  return floor < MAX_KEPT_COUNTER ? floor : 0;
}

export function widenEpochs(state: ClusterState): Outcome {
  if (state.origin.countsEpochs === true) {
    state.noteOrigin({ countsEpochs: false });
    state.markRevision();
  }
  return done({});
}

/**
 * Raises the epochs of shards above a number. Each leader opens its shard again, as after a registration. A
 * shard without a leader gets the higher epoch with its next leader.
 */
export function* raiseEpochs(
  state: ClusterState,
  { above, resources }: CommandOf<'raiseEpochs'>,
): Sliced<Outcome> {
  if (above > MAX_RAISED_EPOCH)
    return refuse('limit_exceeded', `epochs can be raised up to ${MAX_RAISED_EPOCH}`);
  const scope = resources && new Set(resources);
  let shards = 0;
  for (const row of yield* inShardOrder(state.assignments.list(), FINDS_PER_WRITE)) {
    const opensEpoch = row.inSync.includes(row.leader);
    const isLow = (opensEpoch ? row.epoch : row.generation) <= above;
    if (isLow && (scope?.has(splitShard(row.shard).resource) ?? true)) {
      const raised = { ...row, generation: Math.max(row.generation, above) };
      rewrite(state, raised, opensEpoch ? changeAfterReopening(row) : {}, { opensEpoch });
      shards++;
    }
    yield;
  }
  if (above > state.maxGeneration) state.markRevision();
  state.raiseMaxGeneration(above);
  return done({ shards });
}
