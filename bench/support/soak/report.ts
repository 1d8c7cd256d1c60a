/** The tables that the soak prints. */
import { MEASURES, type Measure, type Sample } from './measures.ts';
import type { PacedLoad } from './paced-load.ts';
import type { Trend } from './rising.ts';
import type { Server } from './servers.ts';

/** The trend of one measure of one process. */
export interface Verdict extends Trend {
  readonly id: string;
  readonly measure: Measure;
}

const printRow = (cells: readonly (string | number)[]): void => console.log(`| ${cells.join(' | ')} |`);

function printHead(columns: readonly string[]): void {
  console.log();
  printRow(columns);
  printRow(columns.map((_, n) => (n === 0 ? '---' : '---:')));
}

export function printSampleHead(servers: readonly Server[]): void {
  console.log(`\nEach cell lists ${servers.map(({ id }) => id).join(' ')}. Only nodes have series.`);
  printHead(['minute', ...MEASURES.map(({ title }) => title)]);
}

export function printSamples(minute: number, samples: readonly Sample[]): void {
  const cellOf = ({ name, digits }: Measure): string =>
    samples.flatMap((sample) => sample[name]?.toFixed(digits) ?? []).join(' ');
  printRow([minute.toFixed(1), ...MEASURES.map(cellOf)]);
}

export function printVerdicts(servers: readonly Server[], verdicts: readonly Verdict[]): void {
  printHead(['rise in the last third (allowed)', ...MEASURES.map(({ title }) => title)]);
  for (const { id } of servers) {
    const cellOf = (measure: Measure): string => {
      const verdict = verdicts.find((each) => each.id === id && each.measure === measure);
      if (verdict === undefined) return '';
      const text = `${verdict.rise.toFixed(measure.digits)} (${verdict.allowed.toFixed(measure.digits)})`;
      return verdict.isRising ? `**${text}**` : text;
    };
    printRow([id, ...MEASURES.map(cellOf)]);
  }
}

export function printLoads(loads: readonly PacedLoad[]): void {
  printHead(['load', 'steps done', 'failed', 'last error']);
  for (const { plan, done, failed, lastError } of loads) printRow([plan.name, done, failed, lastError]);
}
