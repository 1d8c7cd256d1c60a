// Makes the files of a release from the checkout in the current folder.
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { notesOf } from './changelog.ts';
import { ARCHITECTURES, seal } from './files.ts';
import { INSTALL_PAGE } from './install-steps.ts';
import type { Repository } from './repository.ts';
import { attempt, Refused, run } from './tools.ts';

interface Job {
  readonly folder: string;
  readonly scratch: string;
  readonly version: string;
  readonly repository: Repository;
}

export const PARTS = {
  npm: packPackages,
  chart: packChart,
  image: packImage,
  site: packSite,
  notes: packNotes,
};
export type Part = keyof typeof PARTS;

/** @throws Refused if the folder is not empty, or if a whole release is not made from its tag */
export function pack(folder: string, parts: readonly Part[], repository: Repository): void {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
  if (existsSync(folder) && readdirSync(folder).length > 0) throw new Refused(`${folder} is not empty`);
  const isWhole = Object.keys(PARTS).every((part) => parts.includes(part as Part));
  if (isWhole) {
    checkTag(version);
    // The workflow has just built and tested `dist`. On another machine, it may be of another branch.
    if (process.env['GITHUB_ACTIONS'] === undefined) run('npm', ['run', 'prepare', '--ignore-scripts=false']);
  }
  mkdirSync(folder, { recursive: true });
  using scratch = mkdtempDisposableSync(join(tmpdir(), 'evenkeel-pack-'));
  for (const part of parts)
    PARTS[part]({ folder: resolve(folder), scratch: scratch.path, version, repository });
  seal(folder, { version, isWhole, ...repository });
}

function checkTag(version: string): void {
  const tags = attempt('git', ['tag', '--points-at', 'HEAD']).stdout.split('\n');
  const pushed = process.env['GITHUB_REF_NAME'] ?? `v${version}`;
  if (!tags.includes(`v${version}`) || pushed !== `v${version}`)
    throw new Refused(
      `package.json has the version ${version}, so the release must be made from the tag v${version}`,
    );
  const changes = run('git', ['status', '--porcelain']);
  if (changes !== '') throw new Refused(`the checkout differs from its tag:\n${changes}`);
}

/** npm accepts the provenance of a package only if its manifest names the repository, so a copy of each package gets that field. */
function packPackages({ folder, scratch, repository: { url } }: Job): void {
  if (!existsSync('dist/client/package.json'))
    throw new Refused('there is no build: run npm run build first');
  for (const source of ['.', './dist/client']) {
    const copy = mkdtempSync(join(scratch, 'package-'));
    const packed = run('npm', ['pack', source, '--silent', '--ignore-scripts', '--pack-destination', copy]);
    run('tar', ['-xzf', join(copy, packed.split('\n').at(-1)!), '-C', copy]);
    const path = join(copy, 'package/package.json');
    const manifest = JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>;
    const addresses = {
      repository: { type: 'git', url: `git+${url}.git` },
      homepage: url,
      bugs: `${url}/issues`,
    };
    // The scripts need the repository's sources, and `npm pack` would run `prepare` on the copy.
    writeFileSync(path, `${JSON.stringify({ ...manifest, ...addresses, scripts: undefined }, null, 2)}\n`);
    run('npm', ['pack', join(copy, 'package'), '--silent', '--pack-destination', folder]);
  }
}

/** The published chart names the published image. */
function packChart({ folder, scratch, version, repository }: Job): void {
  const chart = join(scratch, 'evenkeel');
  cpSync('deploy/helm/evenkeel', chart, { recursive: true });
  const values = join(chart, 'values.yaml');
  const text = readFileSync(values, 'utf8');
  const withImage = text.replace(
    /(?<=^image:\n)(?: +#.*\n)* +repository: ''/m,
    `  repository: ${repository.image}`,
  );
  if (withImage === text) throw new Refused('the chart has no empty image.repository to fill in');
  writeFileSync(values, withImage);
  run('helm', ['package', chart, '--destination', scratch]);
  run('helm', ['template', 'evenkeel', join(scratch, `evenkeel-${version}.tgz`)]);
  // Helm gives its file the same name as npm does.
  cpSync(join(scratch, `evenkeel-${version}.tgz`), join(folder, 'chart.tgz'));
}

/** Docker builds and runs the image of a foreign platform under QEMU. */
function packImage({ folder, version, repository: { image, url } }: Job): void {
  for (const architecture of ARCHITECTURES) {
    const name = `${image}:${version}-${architecture}`;
    const platform = ['--platform', `linux/${architecture}`];
    run('docker', [
      'build',
      ...platform,
      '--tag',
      name,
      '--label',
      `org.opencontainers.image.source=${url}`,
      '.',
    ]);
    run('docker', [
      'run',
      '--rm',
      ...platform,
      name,
      'dev',
      '--until-level',
      '--timeout',
      '5m',
      '--port',
      '0',
    ]);
    run('docker', ['save', '--output', join(folder, `image-${architecture}.tar`), name]);
  }
}

function packSite({ folder, repository }: Job): void {
  process.env['SITE_BASE'] = repository.siteBase;
  run('npm', ['run', 'site:build']);
  cpSync('dist-site', join(folder, 'site'), { recursive: true });
}

function packNotes({ folder, version, repository }: Job): void {
  const notes = notesOf(readFileSync('CHANGELOG.md', 'utf8'), version, repository.url);
  if (notes === '') throw new Refused(`CHANGELOG.md has no section for ${version}: use npm run release`);
  const install = `[Install evenkeel](${repository.url}/blob/v${version}/${INSTALL_PAGE}) names the packages, the image and the chart.`;
  writeFileSync(join(folder, 'notes.md'), `${notes}\n\n${install}\n`);
}
