// The rules of the house that the linter cannot hold: which room imports which, and that only the table of features
// compares cluster versions.
// `node scripts/house-rules.ts [FOLDER …]` checks the files below some folders; `npm run lint` checks all.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { importProblems } from './import-rules.ts';
import { versionProblems } from './version-rule.ts';

const SOURCE = /^(raft|placement|src|sim|console\/src)\/.*\.tsx?$/;

const tracked = execFileSync('git', ['ls-files', '--', ...process.argv.slice(2)], { encoding: 'utf8' });
const files = tracked.split('\n').filter((file) => SOURCE.test(file) && existsSync(file));
const problems = files.flatMap((file) => {
  const text = readFileSync(file, 'utf8');
  return [...importProblems(file, text), ...versionProblems(file, text)];
});
for (const problem of problems) console.error(problem);
process.exitCode = problems.length === 0 ? 0 : 1;
