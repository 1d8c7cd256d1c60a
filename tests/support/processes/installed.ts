import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { TestContext } from 'vitest';

/** Returns the path of a program. Debian keeps servers in /usr/sbin, which is only on the PATH of root. */
export function findProgram(name: string): string | undefined {
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin'];
  return folders.map((folder) => join(folder, name)).find((path) => existsSync(path));
}

/**
 * Ends a test that lacks a program. The test is skipped, unless `TEST_PROGRAMS` is `required`. The nightly suite sets that
 * value, because nobody reads the skips of a run that has passed.
 */
export function lacksProgram({ skip }: Pick<TestContext, 'skip'>, reason: string): void {
  if (process.env['TEST_PROGRAMS'] === 'required')
    throw new Error(`${reason}, and TEST_PROGRAMS is "required"`);
  skip(reason);
}

/** Ends a test with `lacksProgram` unless the programs are installed. */
export function needs(context: TestContext, ...programs: readonly string[]): void {
  const missing = programs.find((program) => findProgram(program) === undefined);
  if (missing !== undefined) lacksProgram(context, `${missing} is not installed`);
}
