// Makes a release of the project in the current folder: `npm run release -- VERSION [--dry-run]` (docs/internals/releasing.md).
// It writes, commits and tags on this machine only. Pushing the tag starts the workflow that publishes.
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { entriesOf } from './publish/changelog.ts';
import { INSTALL_PAGE, INSTALL_STEPS, publishedSteps } from './publish/install-steps.ts';
import { findRepository } from './publish/repository.ts';
import { Refused } from './publish/tools.ts';

const UNRELEASED = '## Unreleased';
const CHART = 'deploy/helm/evenkeel/Chart.yaml';
const CHANGED = ['package.json', 'package-lock.json', 'src/version.ts', 'CHANGELOG.md', CHART, INSTALL_PAGE];

function git(...args: string[]): string {
  return execFileSync('git', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim();
}

function npm(...args: string[]): void {
  execFileSync('npm', args, { stdio: 'inherit' });
}

function numbersOf(version: string): number[] {
  if (!/^\d+\.\d+\.\d+$/.test(version)) {
    throw new Refused(`"${version}" is not a version: give three numbers, such as 1.2.0`);
  }
  return version.split('.').map(Number);
}

function isNewer(version: string, than: string): boolean {
  const a = numbersOf(version);
  const b = numbersOf(than);
  const at = a.findIndex((number, i) => number !== b[i]);
  return at >= 0 && (a[at] ?? 0) > (b[at] ?? 0);
}

/** Throws `Refused` unless the version can be released from the checkout as it is. */
function check(version: string): void {
  const { version: current } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
  const changelog = readFileSync('CHANGELOG.md', 'utf8');
  // The package may carry the next version already, so that members of the last release can tell it from their own.
  const isPrepared = version === current && !changelog.includes(`\n## ${version}`);
  if (!isNewer(version, current) && !isPrepared) throw new Refused(`${version} is not newer than ${current}`);
  if (git('tag', '--list', `v${version}`) !== '') throw new Refused(`the tag v${version} exists already`);
  findRepository(process.env);
  const changes = git('status', '--porcelain');
  if (changes !== '') throw new Refused(`commit or remove these changes first:\n${changes}`);
  if (entriesOf(changelog, 'Unreleased') === '') {
    throw new Refused(`CHANGELOG.md has no entry under "${UNRELEASED}": say what is new for users`);
  }
}

/** Replaces one text in a file. */
function edit(path: string, from: string | RegExp, to: string): void {
  const text = readFileSync(path, 'utf8');
  if (text.search(from) < 0) throw new Refused(`${path} has nothing to replace for ${String(from)}`);
  writeFileSync(path, text.replace(from, to));
}

function release(version: string): void {
  try {
    npm('version', version, '--allow-same-version', '--no-git-tag-version', '--ignore-scripts');
    edit('src/version.ts', /'\d+\.\d+\.\d+'/, `'${version}'`);
    edit(CHART, /(?<=^(?:version|appVersion): ).*/gm, version);
    const date = new Date().toISOString().slice(0, 10);
    edit('CHANGELOG.md', UNRELEASED, `${UNRELEASED}\n\n## ${version} (${date})`);
    edit(INSTALL_PAGE, INSTALL_STEPS, publishedSteps(findRepository(process.env)));
    // Files that no source makes any more would be packed too.
    rmSync('dist', { recursive: true, force: true });
    npm('run', 'build');
    npm('run', 'check:package');
    npm('pack', '--ignore-scripts', '--loglevel=warn', '.', './dist/client');
  } catch (error) {
    git('checkout', '--', ...CHANGED);
    throw error;
  }
  git('commit', '--quiet', '--message', `Release ${version}`, '--', ...CHANGED);
  git('tag', '--annotate', `v${version}`, '--message', `Release ${version}`);
}

const args = process.argv.slice(2);
const [version = '', unknown] = args.filter((arg) => arg !== '--dry-run');
// npm keeps the flag for itself unless `--` comes first.
const isDryRun = args.includes('--dry-run') || process.env['npm_config_dry_run'] === 'true';
try {
  if (unknown !== undefined)
    throw new Refused(`"${unknown}" is unknown: give a version, and perhaps --dry-run`);
  check(version);
  if (isDryRun) {
    console.log(
      `${version} can be released. Its changelog:\n\n${entriesOf(readFileSync('CHANGELOG.md', 'utf8'), 'Unreleased')}`,
    );
  } else {
    release(version);
    console.log(`released ${version} on this machine; git push origin v${version} publishes it`);
  }
} catch (error) {
  if (!(error instanceof Refused)) throw error;
  console.error(`no release: ${error.message}`);
  process.exitCode = 1;
}
