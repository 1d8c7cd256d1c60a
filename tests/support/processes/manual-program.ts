import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { Process } from './cluster.ts';

const ROOT = join(import.meta.dirname, '../../..');
const PACKAGES = {
  '@evenkeel/client': 'dist/client',
  evenkeel: '.',
  pg: 'node_modules/pg',
  express: 'node_modules/express',
  supertest: 'node_modules/supertest',
};

/** Returns the text of these pages, which are named without `.md`. */
export const pagesText = (...names: string[]): string =>
  names.map((name) => readFileSync(join(ROOT, `${name}.md`), 'utf8')).join('\n');

/** Runs a file of the pages in a project that has installed its packages, until the test ends. */
export function runFromPages(pages: string, file: string, args: string[], env: Record<string, string>) {
  const project = mkdtempSync(join(tmpdir(), 'evenkeel-guide-'));
  mkdirSync(join(project, 'node_modules/@evenkeel'), { recursive: true });
  for (const [name, path] of Object.entries(PACKAGES))
    symlinkSync(join(ROOT, path), join(project, 'node_modules', name));
  // Some programs keep files in their working directory.
  for (const [, name, code] of pages.matchAll(/<!-- file: (\S+) -->\n\n```js\n([^]*?)```/g))
    writeFileSync(join(project, name!), `process.chdir(import.meta.dirname);\n${code}`);
  const program = new Process(args, env, join(project, file));
  onTestFinished(() => program.kill().then(() => rmSync(project, { recursive: true })));
  return program;
}
