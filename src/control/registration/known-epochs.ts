import { namedResources } from '../../../placement/model/broker/workers.ts';
import { shardKey } from '../../../placement/model/index.ts';
import { COUNTS_PER_MS, evictionProblem, MAX_RAISED_EPOCH, type CommandOf } from '../../command/index.ts';
import type { RegisterParams } from '../../node/index.ts';
import type { StateView } from '../../state/index.ts';

/**
 * The step by which epochs are raised, which is a day of clock time. Other workers got their epochs a little
 * earlier or later, and one rise should cover them all.
 */
const STEP = 86_400_000 * COUNTS_PER_MS;
/**
 * The highest rise that a worker with limited credentials can cause, which is ten years of clock time. Every
 * new shard begins above a rise, so one team must not use up the epochs of all teams.
 */
const MOST_FOR_LIMITED = 3_650 * STEP;

/**
 * Returns the entry that raises the epochs of a worker's resources above the epochs that the worker had
 * before a restore, or `null` if they are higher already. They can be lower if a clock was wrong, and a store
 * that fences by epoch would then refuse every new owner.
 */
export function riseAboveKnown(
  state: StateView,
  { broker, lineage, highestEpoch = 0, isLimited }: RegisterParams,
  nowMs: number,
): CommandOf<'raiseEpochs'> | null {
  const { origin } = state;
  if (origin.restore === undefined || lineage === origin.lineage) return null;
  const { floor } = origin.restore;
  const most = isLimited ? floor + MOST_FOR_LIMITED : MAX_RAISED_EPOCH;
  const isBarred = evictionProblem(state.brokers.get(broker.id), nowMs) !== null;
  if (highestEpoch < floor || highestEpoch > most || isBarred) return null;
  const resources = namedResources(broker.labels)
    .map(({ resource }) => resource)
    .filter((key) => lowestGeneration(state, key) <= highestEpoch);
  // The value is rounded up, so that workers that return at the same moment ask for the same rise.
  const above = Math.min((Math.ceil(highestEpoch / STEP) + 1) * STEP, MAX_RAISED_EPOCH);
  return resources.length === 0 ? null : { type: 'raiseEpochs', above, resources };
}

/**
 * Returns the lowest generation among the resource's shards. A shard that is not placed yet counts as
 * `maxGeneration`, because it will begin above that.
 */
function lowestGeneration({ resources, assignments, maxGeneration }: StateView, key: string): number {
  const resource = resources.get(key);
  if (resource === undefined) return maxGeneration;
  let lowest = maxGeneration;
  for (let n = 0; n < resource.shards; n++)
    lowest = Math.min(lowest, assignments.get(shardKey(resource, n))?.generation ?? lowest);
  return lowest;
}
