import { splitShard } from '../../../placement/model/index.ts';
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

/**
 * Returns the shards whose copies the broker must keep aside instead of discarding them. It first applies all
 * committed entries, because the broker may know rows that this leader has not applied yet.
 */
export async function displacedAmong(
  leaderTerm: LeaderTerm,
  state: StateView,
  discards: readonly DiscardMessage[],
): Promise<string[]> {
  await leaderTerm.readBarrier();
  return discards.filter((copy) => isDisplaced(state, copy)).map(({ shard }) => shard);
}

/**
 * Returns the copies that a replaced process must keep aside. It also writes them to the state, so that
 * health can name them after the process has exited.
 */
export async function noteReplaced(
  leaderTerm: LeaderTerm,
  state: StateView,
  { broker, storeId, copies }: ParamsOf<'broker.replaced'>,
): Promise<{ readonly keep: readonly string[] }> {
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
  if (textOf(kept) === textOf(state.brokers.get(broker)?.kept)) return;
  await leaderTerm.propose({ type: 'setCondition', broker, incarnation, kept });
}

/**
 * Whether a copy that its broker is about to cut or drop may have acknowledged records that its shard lacks.
 * If so, the broker keeps the copy aside until an operator deletes it. For a registered broker, this function
 * alone makes that decision.
 *
 * A leader normally begins with every acknowledged record, so a discarded copy has nothing of worth. That
 * chain breaks only where a shard has `resumed`: after an adoption, an abandonment, a restore or a rebuild
 * from an export.
 */
function isDisplaced(state: StateView, copy: DiscardMessage): boolean {
  const { shard, resourceRevision, lastEpoch, end } = copy;
  const resource = resourceWithId(state, splitShard(shard).resource);
  // A leader that served without a lease may have acknowledged records after the resource was deleted. The
  // deletion did not give up those records, so keep the copy.
  if (copy.unleased === true && resource?.createdRevision !== resourceRevision) return true;
  if (resource === undefined) return false;
  // The copy belongs to an earlier resource of this name. It may be discarded only if this cluster has
  // created the current resource itself, which proves that an operator deleted the earlier resource.
  if (resource.createdRevision !== resourceRevision)
    return resource.createdRevision < (state.origin.restore?.floor ?? 0);
  if (!resource.durable) return false;
  const row = assignmentWithId(state, shard);
  // A shard without a row was abandoned, and is not placed again yet.
  if (row === undefined) return true;
  const { resumed } = row;
  // A row that was stored below cluster version 4 has no `resumed`, so only its last decision reveals an
  // adoption or a restore.
  if (resumed === undefined)
    return copy.cut === true && RESUMING_RULES.includes(row.decision?.rule ?? '') && lastEpoch < row.epoch;
  // A copy that has taken a record since the shard resumed was already compared with the new log.
  if (lastEpoch >= resumed.epoch) return false;
  return copy.cut === true || lastEpoch !== resumed.lastEpoch || end > resumed.end;
}
