import { counted } from '../platform/text/counted.ts';
import { durationText } from './duration.ts';

type Figures = { readonly recordsLeft: number } & Readonly<
  Record<'copiedPerSecond' | 'appendedPerSecond' | 'timeLeftMs', number | null>
>;

const NOT_GAINING = 'not gaining';

/** Returns `3 m 20 s` or `not gaining`; `null` until the rates are measured. */
export function timeLeftText({ copiedPerSecond, timeLeftMs }: Figures): string | null {
  if (copiedPerSecond === null) return null;
  return timeLeftMs === null ? NOT_GAINING : durationText(timeLeftMs);
}

/** Returns `9000 records left at 1500 a second (1000 appended), about 18 s`. */
export function catchUpText({
  recordsLeft,
  copiedPerSecond,
  appendedPerSecond,
  timeLeftMs,
}: Figures): string {
  const left = `${counted(recordsLeft, 'record')} left`;
  if (copiedPerSecond === null) return left;
  const appended = appendedPerSecond === 0 ? '' : ` (${appendedPerSecond} appended)`;
  const time = timeLeftMs === null ? NOT_GAINING : `about ${durationText(timeLeftMs)}`;
  return `${left} at ${copiedPerSecond} a second${appended}, ${time}`;
}
