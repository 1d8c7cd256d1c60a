import type { Parked } from '../../placement/model/index.ts';
import { durationText } from './duration.ts';

/** Returns `its workers have crashed or fallen silent 4 times (w1, w2, w3, w1); it is tried again in 9 min`. */
export function parkedText({ untilMs, reason, crashes, on }: Parked, nowMs: number): string {
  const evidence =
    crashes === 0 ? [] : [`its workers have crashed or fallen silent ${crashes} times (${on.join(', ')})`];
  const byHand = reason === '' ? 'an operator has parked it' : `an operator says "${reason}"`;
  return [
    ...evidence,
    untilMs === null ? byHand : `it is tried again in ${durationText(Math.max(0, untilMs - nowMs))}`,
  ].join('; ');
}
