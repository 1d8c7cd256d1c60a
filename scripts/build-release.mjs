// Builds a commit from git history, once, and prints its folder: `node scripts/build-release.mjs COMMIT`.
// The builds are kept in .releases/, or in the folder that TEST_RELEASES names.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';

const ROOT = join(import.meta.dirname, '..');
const CACHE = resolve(process.env.TEST_RELEASES ?? join(ROOT, '.releases'));

/** With the packages that a release ships, these decide what its build does. Releases up to 0.12.0 need `tsx`. */
const BUILD_TOOLS = ['node_modules/typescript', 'node_modules/rolldown', 'node_modules/tsx'];

/** Whether this checkout has installed the very packages that the release's lock file names for its program. */
function hasPackagesOf(release) {
  const packagesOf = (folder) => JSON.parse(readFileSync(join(folder, 'package-lock.json'), 'utf8')).packages;
  const ours = packagesOf(ROOT);
  return Object.entries(packagesOf(release))
    .filter(([path, { dev }]) => path !== '' && (dev !== true || BUILD_TOOLS.includes(path)))
    .every(([path, { integrity }]) => ours[path]?.integrity === integrity);
}

/** Gives the release hard links to this checkout's packages, if they are the same. Returns whether it did. */
function linkPackages(release) {
  return hasPackagesOf(release) && spawnSync('cp', ['-al', join(ROOT, 'node_modules'), release]).status === 0;
}

/** Whether the commit is built or can be. A shallow clone lacks it. */
export function hasRelease(commit) {
  if (existsSync(join(CACHE, commit))) return true;
  return spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT }).status === 0;
}

/** Returns the folder of the commit, with its node_modules and dist/. */
export function buildRelease(commit) {
  const folder = join(CACHE, commit);
  if (existsSync(folder)) return folder;
  if (!hasRelease(commit)) throw new Error(`${commit} is not in this clone: run git fetch --unshallow`);
  mkdirSync(CACHE, { recursive: true });
  // Under another name first, so that an interrupted build never passes for a whole one.
  const draft = mkdtempSync(`${folder}.`);
  try {
    const archive = execFileSync('git', ['archive', commit], { cwd: ROOT, maxBuffer: 2 ** 30 });
    execFileSync('tar', ['-x', '-C', draft], { input: archive });
    const npm = (...args) => execFileSync('npm', args, { cwd: draft, stdio: ['ignore', 2, 2] });
    if (!linkPackages(draft)) npm('ci', '--ignore-scripts', '--no-audit', '--no-fund');
    npm('run', 'build');
    if (!existsSync(folder)) renameSync(draft, folder);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
  return folder;
}

if (process.argv[1] === import.meta.filename) {
  const commit = process.argv[2];
  if (commit === undefined) throw new Error('usage: build-release.mjs COMMIT');
  console.log(buildRelease(commit));
}
