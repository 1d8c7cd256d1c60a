import { reasons } from '../layout/index.ts';
import {
  resourceKey,
  splitShard,
  tooFewInSync,
  WAITS,
  type Plan,
  type PlannedMove,
  type Reports,
  type PlacementSnapshot,
  type Step,
  type WaitingRow,
} from '../model/index.ts';
import { plan } from './plan.ts';

/** Why a shard is where it is, where it is going, and what it waits for. */
export interface Explanation {
  readonly shard: string;
  /** The present placement, for people: a line about the leader, one for each copy, and one about its load if that is known. */
  readonly place: readonly string[];
  /** The moves between the shard's row and its aim. */
  readonly moves: readonly PlannedMove[];
  /** The steps that the next pass would write for this shard. */
  readonly next: readonly Step[];
  /** What the shard waits for: its entries in the plan's `waiting`, `unplaceable` and `unspread`. */
  readonly waiting: readonly WaitingRow[];
}

/**
 * Explains one shard. Returns `null` if the cluster has no such shard.
 *
 * @param known The plan of these rows, if the caller has it already.
 */
export function explainShard(
  snapshot: PlacementSnapshot,
  reports: Reports,
  shard: string,
  known?: Plan,
): Explanation | null {
  const place = reasons(snapshot).place(shard);
  if (place === null) return null;
  const made = known ?? plan(snapshot, reports);
  const named = (row: { readonly shard: string }): boolean => row.shard === shard;
  const waiting = [
    ...(snapshot.policy.paused ? [{ shard, reason: 'paused', detail: WAITS.paused }] : []),
    ...refusedAppends(snapshot, shard),
    ...[...made.waiting, ...made.unplaceable, ...made.unspread].filter(named),
  ];
  return { shard, place, moves: made.moves.filter(named), next: made.steps.filter(named), waiting };
}

function refusedAppends({ assignments, resources }: PlacementSnapshot, shard: string): WaitingRow[] {
  const row = assignments.find((each) => each.shard === shard);
  const resource = resources.find((each) => resourceKey(each) === splitShard(shard).resource);
  const detail = row && resource?.minInSync !== undefined ? tooFewInSync(row.inSync, resource) : null;
  return detail === null ? [] : [{ shard, reason: 'too_few_in_sync', detail }];
}
