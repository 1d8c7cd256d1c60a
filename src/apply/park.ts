import { hasWorkerLabel, isServing, withCopyFacts, splitShard } from '../../placement/model/index.ts';
import type { CommandOf } from '../command/index.ts';
import type { ClusterState } from '../state/index.ts';
import { done, refuse, type Outcome } from './outcome.ts';
import { rewrite, servedBefore } from './row.ts';

/**
 * Takes a shard from its worker, and gives it to no other. The row still names that worker as leader, but not
 * as in sync.
 */
export function parkShard(
  state: ClusterState,
  { shard, reason, crashes, on, forMs }: CommandOf<'parkShard'>,
): Outcome {
  const row = state.assignments.get(shard);
  if (row === undefined) return noRow(shard);
  if (!hasWorkerLabel(state.resources.get(splitShard(shard).resource)?.constraints?.brokers))
    return refuse('refused', `${shard} is a shard of brokers, and only the shards of workers can be parked`);
  // An automatic parking does not replace one that is already in place, such as an operator's.
  if (row.parked !== undefined && forMs !== null) return done({ shard });
  const { leader, inSync } = row;
  const owner = state.brokers.get(leader);
  const incarnation =
    isServing(owner) && inSync.includes(leader) ? owner?.incarnation : row.parked?.incarnation;
  const parked = {
    atMs: row.parked?.atMs ?? state.timeMs,
    untilMs: forMs === null ? null : state.timeMs + forMs,
    reason: reason || (row.parked?.reason ?? ''),
    crashes: row.parked?.crashes ?? crashes,
    on: row.parked?.on ?? on,
    ...(incarnation !== undefined && { incarnation }),
  };
  const { failed: _failed, aim: _aim, home: _home, ...rest } = row;
  const alone = { replicas: [leader], move: null, drained: false, stagedIncarnation: null };
  rewrite(
    state,
    withCopyFacts({ ...rest, ...alone, parked }, row),
    { inSync: [], state: 'assigning' },
    { opensEpoch: true },
  );
  state.noteEvent({ event: 'aim_missed', shard });
  return done({ shard });
}

/**
 * Lets a parked shard have an owner again. If the process that served it still runs, that process gets it
 * back, since it may never have learnt of the parking.
 */
export function unparkShard(
  state: ClusterState,
  { shard, expectedGeneration }: CommandOf<'unparkShard'>,
): Outcome {
  const found = state.assignments.get(shard);
  if (found === undefined) return noRow(shard);
  const { parked, ...row } = found;
  if (parked === undefined) return done({ shard, wasParked: false });
  if (expectedGeneration !== null && expectedGeneration !== row.generation)
    return refuse('stale', `${shard} is at generation ${row.generation}, not ${expectedGeneration}`);
  const owner = state.brokers.get(row.leader);
  const goesBack = isServing(owner) && owner?.incarnation === parked.incarnation;
  const patch = goesBack ? { inSync: [row.leader] } : { served: servedBefore(found) };
  rewrite(state, row, patch, { opensEpoch: true });
  state.noteEvent({ event: 'aim_missed', shard });
  return done({ shard, wasParked: true });
}

function noRow(shard: string): Outcome {
  return refuse('not_found', `${shard} does not exist, or is not placed yet`);
}
