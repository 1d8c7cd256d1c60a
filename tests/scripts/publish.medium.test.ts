import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { entriesOf, notesOf } from '../../scripts/publish/changelog.ts';
import { ReleaseFolder, seal } from '../../scripts/publish/files.ts';
import { findRepository } from '../../scripts/publish/repository.ts';
import { lookUp } from '../../scripts/publish/tools.ts';

const ENV = { GITHUB_SERVER_URL: 'https://example.org', GITHUB_REPOSITORY: 'Owner/Name' };
const CHANGELOG = `# Changelog

## Unreleased

## 1.2.10 (2030-01-02)

Later.

## 1.2.1 (2030-01-01)

See [the guide](docs/a.md#b) and [Kafka](https://example.org/kafka).
`;

it('every address comes from the repository', () => {
  expect(findRepository(ENV)).toEqual({
    url: 'https://example.org/Owner/Name',
    image: 'ghcr.io/owner/name',
    charts: 'ghcr.io/owner/name/charts',
    siteBase: '/Name/',
  });
});

it("the notes are the version's section of the changelog, with links that work outside the repository", () => {
  expect(notesOf(CHANGELOG, '1.2.1', 'https://example.org/o/n')).toBe(
    'See [the guide](https://example.org/o/n/blob/v1.2.1/docs/a.md#b) and [Kafka](https://example.org/kafka).',
  );
  expect(['Unreleased', '1.2'].map((title) => entriesOf(CHANGELOG, title))).toEqual(['', '']);
});

it('a file that has changed since it was packed is not published', () => {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-publish-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'chart.tgz'), 'tested');
  seal(folder, { version: '1.2.1', isWhole: false, ...findRepository(ENV) });
  expect(new ReleaseFolder(folder).path('chart.tgz')).toBe(join(folder, 'chart.tgz'));
  writeFileSync(join(folder, 'chart.tgz'), 'built again');
  expect(() => new ReleaseFolder(folder).path('chart.tgz')).toThrow('is not the file that was packed');
});

it('a --dry-run that npm has kept for itself stops the script, since only npm would obey it', () => {
  const args = ['run', '--silent', 'publish:release', 'push', 'no-such-folder', '--dry-run'];
  expect(spawnSync('npm', args, { encoding: 'utf8' })).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('no dry run'),
  });
});

it('an outage of a registry does not pass for a version that is missing', () => {
  const failsWith = (text: string) => lookUp(process.execPath, ['-e', `throw '${text}'`], /E404/);
  expect(failsWith('E404')).toBeNull();
  expect(() => failsWith('E503')).toThrow('E503');
});
