import { hasFeature, splitShard } from '../../../placement/model/index.ts';
import { ADOPTED } from '../../command/index.ts';
import type { ParamsOf, SessionParams } from '../../node/index.ts';
import { MAX_KEPT_SHARDS, type DiscardMessage, type KeptMessage } from '../../protocol/index.ts';
import {
  assignmentWithId,
  canonicalValue,
  resourceWithId,
  strandedOf,
  type StateView,
} from '../../state/index.ts';
import type { LeaderTerm } from '../leader-term.ts';

const RESUMING_RULES: readonly string[] = [ADOPTED, 'newest_copy'];

/** Returns the shards whose copies their broker must keep aside. The broker may know rows that this leader has not applied yet. */
export async function displacedAmong(
  leaderTerm: LeaderTerm,
  state: StateView,
  discards: readonly DiscardMessage[],
): Promise<string[]> {
  await leaderTerm.readBarrier();
  return discards.filter((copy) => isDisplaced(state, copy)).map(({ shard }) => shard);
}

/** Returns the copies that a replaced process must keep aside, and writes them down for health: the process is about to exit. */
export async function noteReplaced(
  leaderTerm: LeaderTerm,
  state: StateView,
  { broker, storeId, copies }: ParamsOf<'broker.replaced'>,
): Promise<{ readonly keep: readonly string[] }> {
  if (!hasFeature(state, 'replacedStores')) return { keep: [] };
  const keep = await displacedAmong(leaderTerm, state, copies);
  if (keep.length === 0) return { keep };
  const before = strandedOf(state).find((each) => each.broker === broker && each.storeId === storeId)?.kept;
  const kept = {
    copies: (before?.copies ?? 0) + keep.length,
    records: copies.reduce(
      (sum, { shard, end }) => sum + (keep.includes(shard) ? end : 0),
      before?.records ?? 0,
    ),
    shards: [...(before?.shards ?? []), ...keep].slice(0, MAX_KEPT_SHARDS),
  };
  await leaderTerm.propose({ type: 'noteReplaced', broker, storeId, kept });
  return { keep };
}

/** Writes which copies a broker keeps aside, so that health names them even while the broker is down. */
export async function noteKept(
  leaderTerm: LeaderTerm,
  state: StateView,
  { broker, incarnation }: SessionParams,
  kept: KeptMessage,
): Promise<void> {
  const textOf = (value: KeptMessage | undefined): string =>
    JSON.stringify(canonicalValue(value?.copies ? value : null));
  if (!hasFeature(state, 'evidence') || textOf(kept) === textOf(state.brokers.get(broker)?.kept)) return;
  await leaderTerm.propose({ type: 'setCondition', broker, incarnation, kept });
}

/**
 * Whether a copy that its broker is about to cut or drop may have acknowledged records that its shard lacks. The broker then
 * keeps it aside until an operator deletes it. This is the only place that decides so for a registered broker.
 *
 * A leader normally begins with every acknowledged record, so a copy has nothing else of worth. That chain breaks only where
 * a shard has `resumed`: after an adoption, an abandonment, a restore or a rebuild from an export.
 */
function isDisplaced(state: StateView, copy: DiscardMessage): boolean {
  const { shard, resourceRevision, lastEpoch, end } = copy;
  const resource = resourceWithId(state, splitShard(shard).resource);
  // A leader that was cut off may have acknowledged records after the deletion, which therefore did not give them up.
  if (copy.unleased === true && resource?.createdRevision !== resourceRevision) return true;
  if (resource === undefined) return false;
  // Only a resource that this cluster has created itself proves that an operator has deleted the one before it.
  if (resource.createdRevision !== resourceRevision)
    return resource.createdRevision < (state.origin.restore?.floor ?? 0);
  if (!resource.durable) return false;
  const row = assignmentWithId(state, shard);
  // The shard was abandoned, and is not placed again yet.
  if (row === undefined) return true;
  const { resumed } = row;
  // Below cluster version 4, only the row's last decision tells of an adoption or a restore.
  if (resumed === undefined)
    return copy.cut === true && RESUMING_RULES.includes(row.decision?.rule ?? '') && lastEpoch < row.epoch;
  // A copy that has taken a record since then was compared with the new log before that.
  if (lastEpoch >= resumed.epoch) return false;
  return copy.cut === true || lastEpoch !== resumed.lastEpoch || end > resumed.end;
}
