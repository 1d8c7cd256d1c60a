// Each file in programs/ does something that a release allowed, and that none of the release's own tests does through its
// exports. A program uses only the API of 0.4.0, and prints what it observes.
import { copyFileSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildRelease, hasRelease } from '../../../scripts/build-release.mjs';
import { temporaryDirectory } from '../../support/data-directories.ts';
import { COMMITS } from '../../support/fixtures.ts';
import { Process } from '../../support/processes/cluster.ts';
import { lacksProgram } from '../../support/processes/installed.ts';

const ROOT = join(import.meta.dirname, '../../..');
const PROGRAMS = join(import.meta.dirname, 'programs');
const OLD = COMMITS['0.4.0'];

/** Runs a program in a project where `evenkeel` is the package in this folder, and returns its output. */
async function outputOf(program: string, packageFolder: string): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  mkdirSync(join(path, 'node_modules'));
  symlinkSync(packageFolder, join(path, 'node_modules', 'evenkeel'));
  copyFileSync(join(PROGRAMS, program), join(path, program));
  const run = new Process([], {}, join(path, program));
  onTestFinished(() => void run.child.kill('SIGKILL'));
  expect((await run.exited).code, `with ${packageFolder}: ${run.stderr}`).toBe(0);
  return run.stdout;
}

test.for(readdirSync(PROGRAMS))(
  '%s prints the same with this package as with 0.4.0',
  async (program, { skip }) => {
    if (!hasRelease(OLD)) lacksProgram({ skip }, 'a shallow clone lacks its commit');
    const expected = await outputOf(program, buildRelease(OLD));
    expect(expected).not.toBe('');
    expect(await outputOf(program, ROOT)).toBe(expected);
  },
  600_000,
);
