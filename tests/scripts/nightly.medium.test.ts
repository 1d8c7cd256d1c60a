import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi, type TestContext } from 'vitest';
import { parse } from 'yaml';
import { partOfFile, PARTS } from '../../scripts/nightly-parts.ts';
import { needs } from '../support/processes/installed.ts';

const ROOT = join(import.meta.dirname, '../..');
const NAMES = PARTS.map(({ name }) => name);

afterEach(() => void vi.unstubAllEnvs());

/** Returns the reasons for which a test that needs the program is skipped. */
function skipsFor(program: string): unknown[] {
  const skip = vi.fn<(note: string) => void>();
  needs({ skip } as unknown as TestContext, program);
  return skip.mock.calls.flat();
}

it('a missing program fails a test of the nightly suite', () => {
  const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const [, name = 'NONE', value] = /^(\w+)=(\w+) /.exec(scripts['test:nightly']) ?? [];
  vi.stubEnv(name, value);
  expect(() => skipsFor('no-such-program')).toThrow('no-such-program is not installed');
  expect(skipsFor('sh')).toEqual([]);
});

it('a missing program skips a test of another suite, with the reason', () => {
  vi.stubEnv('TEST_PROGRAMS', undefined);
  expect(skipsFor('no-such-program')).toEqual(['no-such-program is not installed']);
});

/** Runs the nightly script in a project whose long suite fails one test of the part `units`. */
function runNightly(...parts: string[]) {
  const cwd = mkdtempSync(join(tmpdir(), 'evenkeel-nightly-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const report = '{"numPassedTests":5,"numFailedTests":1,"numPendingTests":2}';
  const scripts = {
    'test:long': `echo '${report}' >"$TEST_REPORT"; test "$TEST_PART" != units`,
    'sim:planted': 'exit 0',
  };
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ scripts }));
  const args = [join(ROOT, 'scripts/nightly.ts'), ...parts];
  return spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
}

it('goes on after a part has failed, and reports the time and the counts of each', () => {
  expect(runNightly('units', 'planted')).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(
      /\d+ {2}FAILED {2}units: 5 passed, 1 failed, 2 skipped\n +\d+ {2}passed {2}planted: sim:planted\n$/,
    ),
  });
});

it('runs only the part that is named', () => {
  expect(runNightly('planted')).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/step\n +\d+ {2}passed {2}planted: sim:planted\n$/),
  });
});

it('refuses a name that is not a part, and lists the parts', () => {
  expect(runNightly('planted', 'unit')).toMatchObject({
    status: 2,
    stdout: '',
    stderr: expect.stringContaining(NAMES.join(', ')),
  });
});

it('every test file has a part, and every path of a part has files', () => {
  const files = readdirSync(join(ROOT, 'tests'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.test.ts'))
    .map((name) => `tests/${name}`);
  expect(files.filter((file) => partOfFile(file) === undefined)).toEqual([]);
  const isUnused = (name: string, path: string) =>
    !files.some((file) => file.startsWith(path) && partOfFile(file) === name);
  expect(PARTS.flatMap(({ name, paths }) => paths.filter((path) => isUnused(name, path)))).toEqual([]);
});

it('the workflow runs every part, and CONTRIBUTING.md describes each', () => {
  const { jobs } = parse(readFileSync(join(ROOT, '.github/workflows/nightly.yml'), 'utf8'));
  expect(jobs.nightly.strategy.matrix.part).toEqual(NAMES);
  const guide = readFileSync(join(ROOT, 'CONTRIBUTING.md'), 'utf8');
  expect(NAMES.filter((name) => !guide.includes(`\n| \`${name}\` |`))).toEqual([]);
});
