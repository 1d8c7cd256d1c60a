import { readFileSync } from 'node:fs';
import { TIMES } from '../../placement/service/index.ts';
import { table } from './pages.ts';

export function workerTimes(): string {
  const source = readFileSync(new URL('../../placement/service/times.ts', import.meta.url), 'utf8');
  const rows = Object.entries(TIMES).map(([name, ms]) => {
    const commentAt = source.lastIndexOf('/**', source.indexOf(`\n  ${name}:`));
    const comment = source.slice(commentAt + '/**'.length, source.indexOf('*/', commentAt));
    return [(ms / 1_000).toLocaleString('en'), comment.replaceAll(/\n +\* ?|\n +/g, ' ').trim()];
  });
  return table(['seconds', 'what for, and why'], rows);
}
