import type { Parked } from '../../placement/model/index.ts';
import { durationText } from './duration.ts';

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
