import { shardCount, type Layout } from './layouts.ts';
import type { Used } from './timing.ts';

/** A pass that ran in the measuring process. */
export interface PassRow extends Used {
  readonly kind: 'pass';
  readonly name: string;
  readonly steps: number;
  readonly leastMoves: number | null;
}

/** The same pass in the planner's thread, and how long it stalled the main thread. */
export interface StopRow {
  readonly kind: 'stop';
  readonly name: string;
  readonly roundTripMs: number;
  readonly stopMs: number;
  readonly p99Ms: number;
  /** Of both threads together. */
  readonly peakMib: number;
}

export interface PlacerRow {
  readonly kind: 'placer';
  readonly placer: string;
  /** `null`: see the table of passes. */
  readonly cpuMs: number | null;
  /** The fewest and the most of any broker. */
  readonly copies: readonly [number, number];
  readonly leaders: readonly [number, number];
  /** The largest difference between two brokers in leaders of one resource. */
  readonly apart: number;
  readonly movesToJoin: number | null;
  readonly movesToLevel: number | null;
}

export interface Measured {
  readonly layout: Layout;
  readonly rows: readonly (PassRow | StopRow | PlacerRow)[];
}

/** Prints both tables of one layout. `before` is the next smaller layout, for the growth exponent. */
export function printTables({ layout, rows }: Measured, before: Measured | null): void {
  console.log(`\n### ${layout.name}\n`);
  console.log(
    '| pass | time | CPU of its thread | CPU | growth exponent | peak memory | time in the planner thread | its peak memory | longest stall of the main thread (p99) | steps | fewest leadership moves |',
  );
  console.log('| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |');
  for (const row of rows) {
    if (row.kind !== 'pass') continue;
    const stop = rows.find((other) => other.kind === 'stop' && other.name === row.name);
    const cells = [
      row.name,
      ms(row.ms),
      ms(row.threadMs),
      ms(row.cpuMs),
      growth(row, layout, before),
      `${count(row.peakMib)} MiB`,
    ];
    if (stop?.kind === 'stop') {
      const longest = `${ms(stop.stopMs)} (${ms(stop.p99Ms)})`;
      cells.push(ms(stop.roundTripMs), `${count(stop.peakMib)} MiB`, longest);
    } else cells.push('–', '–', '–');
    console.log(`| ${[...cells, count(row.steps), orDash(row.leastMoves)].join(' | ')} |`);
  }
  console.log(
    '\n| placer | CPU | copies per broker | leaders per broker | largest leader spread of a resource | leaderships moved when a broker joins | leaderships moved to level the 5 % skew |',
  );
  console.log('| --- | ---: | ---: | ---: | ---: | ---: | ---: |');
  for (const row of rows) {
    if (row.kind !== 'placer') continue;
    const range = ([least, most]: readonly [number, number]): string => `${count(least)}–${count(most)}`;
    const cpu = row.cpuMs === null ? 'above' : ms(row.cpuMs);
    const cells = [row.placer, cpu, range(row.copies), range(row.leaders), count(row.apart)];
    console.log(`| ${[...cells, orDash(row.movesToJoin), orDash(row.movesToLevel)].join(' | ')} |`);
  }
}

/** The exponent between two layouts, by the CPU of the same pass. */
function growth(row: PassRow, layout: Layout, before: Measured | null): string {
  const smaller = before?.rows.find((other) => other.kind === 'pass' && other.name === row.name);
  if (before === null || smaller?.kind !== 'pass') return '–';
  const power =
    Math.log(row.cpuMs / smaller.cpuMs) / Math.log(shardCount(layout) / shardCount(before.layout));
  return power.toFixed(2);
}

function orDash(n: number | null): string {
  return n === null ? '–' : count(n);
}

function ms(n: number): string {
  if (n >= 1_000) return `${(n / 1_000).toFixed(2)} s`;
  return n > 0 && n < 10 ? `${n.toFixed(2)} ms` : `${Math.round(n)} ms`;
}

function count(n: number): string {
  return Math.round(n).toLocaleString('en-US');
}
