import { SHARD_CAUSES } from '../../placement/model/shard/condition.ts';
import type { ShardCondition } from './conditions.ts';
import { durationText } from './duration.ts';

type Worded = Pick<ShardCondition, 'condition' | 'cause' | 'forMs'> & { readonly error?: string | undefined };

/** The text that tells what a lost quorum means for clients. */
export const WITHOUT_QUORUM =
  'owners stop serving exclusive resources when their leases end, and go on serving the others';

/** Returns `unserved for 12s: its handler fails: no database`. */
export function conditionText(found: Worded): string {
  const { condition, cause, forMs } = found;
  const what = condition.replaceAll('_', ' ') + (forMs === null ? '' : ` for ${durationText(forMs)}`);
  return cause === null ? what : `${what}: ${causeText(found)}`;
}

/** Returns `its handler fails: no database`. */
export function causeText({ cause, error }: Pick<Worded, 'cause' | 'error'>): string {
  if (cause === null) return 'its owner serves it';
  // A node of a later release may know more causes.
  const says = Object.hasOwn(SHARD_CAUSES, cause) ? SHARD_CAUSES[cause].says : cause.replaceAll('_', ' ');
  return says + (error === undefined ? '' : `: ${error}`);
}
