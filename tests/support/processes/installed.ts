import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { TestContext } from 'vitest';

/** Skips a test, and says why, unless the programs are on the PATH. */
export function needs(context: TestContext, ...programs: readonly string[]): void {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  for (const program of programs) {
    context.skip(!folders.some((folder) => existsSync(join(folder, program))), `${program} is not installed`);
  }
}
