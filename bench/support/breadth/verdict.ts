// Compares the figures of a case at two sizes.
import type { Job } from './reads.ts';

export const FACTOR = 10;
/** Below this CPU time, growth is mostly noise. */
export const NOTICEABLE_MS = 30;
const STALL_MS = 50;
const NOTICEABLE_BYTES = 100_000;
/** How many times a figure may rise for ten times the cluster. */
const ALLOWED: Readonly<Record<Job, number>> = { fixed: 3, linear: 2 * FACTOR };
/** A user minds a stall, which delays everybody, as much as this many times its CPU spread over many turns. */
const STALL_WEIGHT = 5;

export interface Sample {
  readonly job: Job;
  readonly nodeMs: number;
  readonly clientMs: number;
  readonly turnMs: number;
  readonly peakMib: number;
  readonly bytes?: number;
  readonly error?: string;
}

export interface Row {
  readonly shape: string;
  readonly title: string;
  readonly small: Sample;
  readonly large: Sample;
}

export function flagsOf({ small, large }: Row): string[] {
  const error = large.error ?? small.error;
  if (error !== undefined) return [`fails: ${error.replace(/[\s|]+/g, ' ').slice(0, 160)}`];
  const growth = (name: string, figure: 'nodeMs' | 'clientMs' | 'bytes', noticeable: number): string[] => {
    const [from = 0, to = 0] = [small[figure], large[figure]];
    // A small figure is too coarse to divide by.
    const isTooFast = to > noticeable && to > ALLOWED[large.job] * Math.max(from, noticeable / 5);
    return isTooFast ? [`${name} ×${(to / from).toFixed(0)}`] : [];
  };
  return [
    ...(Math.max(small.turnMs, large.turnMs) > STALL_MS ? ['stall'] : []),
    ...growth('node', 'nodeMs', NOTICEABLE_MS),
    ...growth('client', 'clientMs', NOTICEABLE_MS),
    ...growth('bytes', 'bytes', NOTICEABLE_BYTES),
  ];
}

function severityOf({ small, large }: Row): number {
  if ((large.error ?? small.error) !== undefined) return Number.MAX_VALUE;
  return Math.max(large.nodeMs, large.clientMs, STALL_WEIGHT * large.turnMs);
}

/** Returns a table with the worst row first. */
export function tableOf(rows: readonly Row[]): string {
  const show = (figure?: number): string =>
    figure === undefined ? '-' : Math.round(figure).toLocaleString('en-US');
  const lines = rows
    .toSorted((a, b) => severityOf(b) - severityOf(a))
    .map((row) => {
      const figures = (['nodeMs', 'clientMs', 'turnMs', 'bytes', 'peakMib'] as const).map(
        (figure) => `${show(row.small[figure])} → ${show(row.large[figure])}`,
      );
      return `| ${[row.shape, row.title, ...figures, flagsOf(row).join(', ')].join(' | ')} |`;
    });
  return [
    '| shape | case | node, ms | client, ms | longest turn, ms | bytes | peak of the node, MiB | flags |',
    '| --- | --- | ---: | ---: | ---: | ---: | ---: | --- |',
    ...lines,
  ].join('\n');
}
