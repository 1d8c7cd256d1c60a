import { execFileSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '..', '..');
const SOURCES = ['raft', 'placement', 'src', 'console/src'];
/** Only a whole build writes this file. `npm test` bundles the binary, but leaves the library as it is. */
const LIBRARY = join(ROOT, 'dist', 'src', 'index.js');

const changedAtMs = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;

/** Builds the package if a source is newer, so that a test of real processes never runs yesterday's code. */
export function setup(): void {
  const builtAtMs = changedAtMs(LIBRARY);
  const isStale = SOURCES.some((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).some(
      (name) => changedAtMs(join(ROOT, folder, name)) > builtAtMs,
    ),
  );
  if (!isStale) return;
  process.stdout.write('building the package, because a source has changed\n');
  execFileSync('npm', ['run', '--silent', 'build'], { cwd: ROOT, stdio: 'inherit' });
}
