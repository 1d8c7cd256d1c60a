import { execSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const { scripts } = JSON.parse(readFileSync(join(import.meta.dirname, '../../package.json'), 'utf8'));

// npm 10 runs `prepare` in spite of `--ignore-scripts` when it packs or links a folder. The test of the package does both,
// while other tests run the files in `dist`.
it.each([
  { ignoresScripts: 'true', files: ['old'] },
  { ignoresScripts: '', files: ['new'] },
])('prepare leaves $files in dist if ignore-scripts is $ignoresScripts', ({ ignoresScripts, files }) => {
  const cwd = mkdtempSync(join(tmpdir(), 'evenkeel-prepare-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, 'dist/old'), { recursive: true });
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ scripts: { build: 'mkdir -p dist/new' } }));
  cpSync(join(import.meta.dirname, '../../scripts/prepare.mjs'), join(cwd, 'scripts/prepare.mjs'));
  execSync(scripts.prepare, { cwd, env: { ...process.env, npm_config_ignore_scripts: ignoresScripts } });
  expect(readdirSync(join(cwd, 'dist'))).toEqual(files);
});
