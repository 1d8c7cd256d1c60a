import type { Parked } from '../../placement/model/shard/assignment.ts';
import { SHARD_CAUSES } from '../../placement/model/shard/condition.ts';
import type { ShardCondition } from './conditions.ts';
import { durationText } from './duration.ts';

type Worded = Pick<ShardCondition, 'condition' | 'cause' | 'forMs'> & { readonly error?: string | undefined };

/** What follows from a lost quorum. */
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
  return SHARD_CAUSES[cause].says + (error === undefined ? '' : `: ${error}`);
}

/** Returns `4 workers have crashed while they had it (w1, w2, w3, w1); it is tried again in 9 min`. */
export function parkedText({ untilMs, reason, crashes, on }: Parked, nowMs: number): string {
  const evidence =
    crashes === 0 ? [] : [`${crashes} workers have crashed while they had it (${on.join(', ')})`];
  const byHand = reason === '' ? 'an operator has parked it' : `an operator says "${reason}"`;
  return [
    ...evidence,
    untilMs === null ? byHand : `it is tried again in ${durationText(Math.max(0, untilMs - nowMs))}`,
  ].join('; ');
}
