import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { commandLine } from '../../console/src/ui/text.ts';

it('writes a command line from which a shell gets the same arguments', () => {
  const args = ['broker', '--reason', `it's $(full); "b2" \\ * ~`, '', 'a\nb'];
  const script = `evenkeel() { printf '%s\\0' "$@"; }; ${commandLine(args)}`;
  expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' }).split('\0').slice(0, -1)).toEqual(args);
});
