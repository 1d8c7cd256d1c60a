import type { Move } from '../../placement/model/index.ts';
import { durationText } from './duration.ts';

type Shown = Pick<Move, 'step' | 'awaitsWork' | 'progressAtMs'>;

/**
 * Returns how far a move is, such as `fenced` or `waits for running work, for 12 s so far`.
 *
 * @param nowMs The cluster's time, if it is known.
 */
export function moveStepText({ step, awaitsWork, progressAtMs }: Shown, nowMs: number | null = null): string {
  if (awaitsWork !== true) return step;
  const since = nowMs === null ? '' : `, for ${durationText(Math.max(0, nowMs - progressAtMs))} so far`;
  return `waits for running work${since}`;
}
