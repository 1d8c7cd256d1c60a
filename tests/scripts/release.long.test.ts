import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';

const ROOT = join(import.meta.dirname, '..', '..');
const CHART = 'deploy/helm/evenkeel/Chart.yaml';

/** A small project with what the script touches. */
let project: string;

beforeEach(() => {
  project = mkdtempSync(join(tmpdir(), 'evenkeel-release-'));
  const build = 'mkdir -p dist/client && sed s/small/small-client/ package.json >dist/client/package.json';
  const scripts = { build, 'check:package': 'node -e 0' };
  write('package.json', JSON.stringify({ name: 'small', version: '0.1.0', scripts }));
  write('package-lock.json', JSON.stringify({ name: 'small', version: '0.1.0', lockfileVersion: 3 }));
  mkdirSync(join(project, 'src'));
  write('src/version.ts', `export const VERSION = '0.1.0';\n`);
  write('CHANGELOG.md', '# Changelog\n\n## Unreleased\n\n- Brokers have names.\n\n## 0.1.0 (2020-01-01)\n');
  mkdirSync(join(project, CHART, '..'), { recursive: true });
  write(CHART, 'apiVersion: v2\nversion: 0.1.0\nappVersion: 0.1.0\n');
  write('.gitignore', '*.tgz\ndist\n');
  mkdirSync(join(project, 'surface'));
  mkdirSync(join(project, 'docs'));
  write('docs/install.md', readFileSync(join(ROOT, 'docs/install.md'), 'utf8'));
  git('init', '--quiet');
  git('remote', 'add', 'origin', 'git@example.org:Owner/small.git');
  git('config', 'user.name', 'Somebody');
  git('config', 'user.email', 'somebody@example.org');
  commit();
});
afterEach(() => rmSync(project, { recursive: true, force: true }));

function write(path: string, text: string): void {
  writeFileSync(join(project, path), text);
}

function git(...args: string[]): string {
  return execFileSync('git', args, { cwd: project, encoding: 'utf8' }).trim();
}

function commit(): void {
  git('add', '--all');
  git('commit', '--quiet', '--message', 'Begin');
}

function release(...args: string[]): { code: number | null; out: string; error: string } {
  const script = join(ROOT, 'scripts', 'release.ts');
  const { status, stdout, stderr } = spawnSync(process.execPath, [script, ...args], {
    cwd: project,
    encoding: 'utf8',
    env: { ...process.env, GITHUB_REPOSITORY: undefined },
  });
  return { code: status, out: stdout, error: stderr };
}

it('a dry run prints the changelog of the release and changes nothing', () => {
  const { code, out } = release('0.2.0', '--dry-run');
  expect(out).toContain('- Brokers have names.');
  expect(out).not.toContain('0.1.0 (2020-01-01)');
  expect(code).toBe(0);
  expect(git('status', '--porcelain')).toBe('');
  expect(git('tag')).toBe('');
});

it('a --dry-run that npm has kept for itself counts too, and a misspelt one is refused', () => {
  expect(release('0.2.0', '--dryrun')).toMatchObject({ code: 1, error: expect.stringContaining('--dryrun') });
  vi.stubEnv('npm_config_dry_run', 'true');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(release('0.2.0')).toMatchObject({ code: 0, out: expect.stringContaining('can be released') });
  expect(git('tag')).toBe('');
});

it('a release sets the version everywhere, dates the changelog, packs, commits and tags', () => {
  expect(release('0.2.0')).toMatchObject({ code: 0 });
  expect(git('status', '--porcelain')).toBe('');
  expect(git('describe')).toBe('v0.2.0');
  expect(existsSync(join(project, 'small-0.2.0.tgz'))).toBe(true);
  expect(existsSync(join(project, 'small-client-0.2.0.tgz'))).toBe(true);
  for (const path of ['package.json', 'package-lock.json', 'src/version.ts']) {
    expect(readFileSync(join(project, path), 'utf8')).toContain('0.2.0');
  }
  expect(readFileSync(join(project, CHART), 'utf8')).toBe(
    'apiVersion: v2\nversion: 0.2.0\nappVersion: 0.2.0\n',
  );
  expect(readFileSync(join(project, 'CHANGELOG.md'), 'utf8')).toMatch(
    /## Unreleased\n\n## 0\.2\.0 \(\d{4}-\d\d-\d\d\)\n\n- Brokers have names/,
  );
  const install = readFileSync(join(project, 'docs/install.md'), 'utf8');
  expect(install).toMatch(/npm install --global evenkeel\n[^]*ghcr\.io\/owner\/small:/);
  expect(install).not.toContain('.tgz');
  // Nothing has been written for the next release yet.
  expect(release('0.3.0')).toMatchObject({ code: 1, error: expect.stringContaining('no entry') as string });
});

it.each([
  ['', 'is not a version'],
  ['1.2', 'is not a version'],
  ['0.1.0', 'is not newer than 0.1.0'],
  ['0.0.9', 'is not newer than 0.1.0'],
])('the version "%s" is refused: it %s', (version, complaint) => {
  expect(release(version, '--dry-run')).toMatchObject({
    code: 1,
    error: expect.stringContaining(complaint) as string,
  });
});

it('the version that the package already carries can be released, if the changelog does not have it yet', () => {
  write('CHANGELOG.md', '# Changelog\n\n## Unreleased\n\n- Brokers have names.\n');
  commit();
  expect(release('0.1.0')).toMatchObject({ code: 0 });
  expect(git('describe')).toBe('v0.1.0');
});

it('a tree with changes is refused, and the changes are named', () => {
  write('src/version.ts', 'edited\n');
  expect(release('0.2.0')).toMatchObject({
    code: 1,
    error: expect.stringContaining('src/version.ts') as string,
  });
});

it('a build that fails leaves the files as they were', () => {
  const scripts = { build: 'node -e "process.exit(3)"' };
  write('package.json', JSON.stringify({ name: 'small', version: '0.1.0', scripts }));
  commit();
  expect(release('0.2.0').code).toBe(1);
  expect(git('status', '--porcelain')).toBe('');
  expect(git('tag')).toBe('');
});
