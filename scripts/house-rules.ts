// The rules of the house that the linter cannot hold: which room imports which, which words are retired, and that only
// the table of features compares cluster versions.
// `tsx scripts/house-rules.ts [FOLDER …]` checks the files below some folders; `npm run lint` checks all.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { importProblems } from './import-rules.ts';
import { versionProblems } from './version-rule.ts';
import { wordProblems } from './words.ts';

const SOURCE = /^(raft|placement|src|sim|console\/src)\/.*\.tsx?$/;
/** The changelog keeps what it said; the table of retired words has to name them. */
const EXEMPT =
  /^(CHANGELOG\.md|LICENSE|package-lock\.json|docs\/glossary\.md|scripts\/words\.ts|tests\/tidy\.test\.ts)$/;
/** These have the names of earlier releases. */
const OLDER_NAMES = /^surface\/|\/deprecated(\.medium)?(\.test)?\.ts$/;

const tracked = execFileSync('git', ['ls-files', '--', ...process.argv.slice(2)], { encoding: 'utf8' });
const files = tracked.split('\n').filter((file) => file !== '' && !EXEMPT.test(file) && existsSync(file));
const problems = files.flatMap((file) => {
  const text = readFileSync(file, 'utf8');
  return [
    ...(SOURCE.test(file) ? [...importProblems(file, text), ...versionProblems(file, text)] : []),
    ...(OLDER_NAMES.test(file) ? [] : wordProblems(file, text)),
  ];
});
for (const problem of problems) console.error(problem);
process.exitCode = problems.length === 0 ? 0 : 1;
