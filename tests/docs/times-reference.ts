import { readFileSync } from 'node:fs';
import { TIMES } from '../../placement/service/index.ts';
import { table } from './pages.ts';

export function workerTimes(): string {
  const source = readFileSync(new URL('../../placement/service/times.ts', import.meta.url), 'utf8');
  const rows = Object.entries(TIMES).map(([name, ms]) => {
    const [, reason] = new RegExp(`/\\*\\* (.*) \\*/\n  ${name}:`).exec(source)!;
    return [(ms / 1_000).toLocaleString('en'), reason!];
  });
  return table(['seconds', 'what for, and why'], rows);
}
