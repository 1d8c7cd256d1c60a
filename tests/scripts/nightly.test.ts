import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi, type TestContext } from 'vitest';
import { needs } from '../support/processes/installed.ts';

afterEach(() => void vi.unstubAllEnvs());

/** Returns the reasons for which a test that needs the program is skipped. */
function skipsFor(program: string): unknown[] {
  const skip = vi.fn<(note: string) => void>();
  needs({ skip } as unknown as TestContext, program);
  return skip.mock.calls.flat();
}

it('a missing program fails a test of the nightly suite', () => {
  const { scripts } = JSON.parse(readFileSync(join(import.meta.dirname, '../../package.json'), 'utf8'));
  const [, name = 'NONE', value] = /^(\w+)=(\w+) /.exec(scripts['test:nightly']) ?? [];
  vi.stubEnv(name, value);
  expect(() => skipsFor('no-such-program')).toThrow('no-such-program is not installed');
  expect(skipsFor('sh')).toEqual([]);
});

it('a missing program skips a test of another suite, with the reason', () => {
  vi.stubEnv('TEST_PROGRAMS', undefined);
  expect(skipsFor('no-such-program')).toEqual(['no-such-program is not installed']);
});
