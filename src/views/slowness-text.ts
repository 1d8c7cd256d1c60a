// The words for waits and failed shares, which the command line, health and the console share.
import type { FollowerWait } from '../../placement/model/index.ts';
import type { Outlier } from '../../placement/service/index.ts';
import type { Known } from './broker-state.ts';

/** Returns `under 1 ms`, `713 ms` or `2.1 s`. */
export function timeText(ms: number): string {
  if (ms < 1) return 'under 1 ms';
  return ms < 1_000 ? `${Math.round(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}

export function percentText(share: number): string {
  return `${Math.round(100 * share)} %`;
}

export function followerWaitText(
  { waitMs, usualMs }: Omit<FollowerWait, 'broker'>,
  follower: string,
): string {
  const usual = usualMs === undefined ? '' : `, and ${timeText(usualMs)} for other followers`;
  return `appends wait ${timeText(waitMs)} for ${follower}${usual}`;
}

/** Returns the end of a sentence whose subject is the worker. */
export function outlierText({ time, failures }: Omit<Outlier, 'broker'>): string {
  return [
    time && `takes ${timeText(time.typicalMs)} to answer, where its peers take ${timeText(time.usualMs)}`,
    failures &&
      `fails ${percentText(failures.failed / failures.requests)} of its requests, where its peers fail ${percentText(failures.usualShare)}`,
  ]
    .filter(Boolean)
    .join(', and ');
}

/** Returns a sentence for each way in which a broker or worker stands out. */
export function slownessLines({ followerWait, outlier }: Pick<Known, 'followerWait' | 'outlier'>): string[] {
  return [
    ...(followerWait?.usualMs === undefined ? [] : [followerWaitText(followerWait, 'it')]),
    ...(outlier ? [`it ${outlierText(outlier)}`] : []),
  ];
}
