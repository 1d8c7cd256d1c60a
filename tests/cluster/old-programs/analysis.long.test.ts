// Tests the check itself, on a release of a few lines.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../../support/data-directories.ts';
import type { Difference } from './differences.ts';
import { Selection } from './selection.ts';
import { problemsOf } from './verdict.ts';

const RELEASE = {
  'package.json':
    '{ "name": "evenkeel", "type": "module", "exports": { "./client": { "default": "./dist/src/index.js" } } }',
  'dist/src/index.js': "export { open } from './parts.js';",
  'dist/src/parts.js': 'export const open = () => 1, secret = () => 2;',
  'dist/src/namesake.js': 'export const open = () => 3;',
  'tests/support.ts': `import { open, secret } from '../src/parts.ts';
    export const clean = () => open();
    export const tainted = () => secret();`,
};
const IMPORTS = "import { clean, tainted } from './support.ts';";

async function analyse(source: string): Promise<{ isIncluded: boolean; text: string }> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  for (const [name, text] of Object.entries({ ...RELEASE, 'tests/a.test.ts': `${IMPORTS}\n${source}` })) {
    mkdirSync(dirname(join(path, name)), { recursive: true });
    writeFileSync(join(path, name), text);
  }
  const selection = new Selection(path);
  const isIncluded = selection.includes(join(path, 'tests/a.test.ts'));
  return { isIncluded, text: [...selection.rewritten()].map(({ text }) => text).join('\n') };
}

test.each([
  ['calls an export through a helper', true, "it('a', () => clean());"],
  ['uses a private type', true, "import type { T } from '../src/parts.ts'; it('a', () => clean() as T);"],
  ['starts the binary', true, "it('a', () => spawn('dist/src/main.js'));"],
  ['calls a private function through a helper', false, "it('a', () => clean() + tainted());"],
  [
    'calls a private namesake of an export',
    false,
    "import { open } from '../src/namesake.ts'; it('a', open);",
  ],
  ['has a private hook', false, "beforeEach(tainted); describe('a', () => { it('b', clean); });"],
  [
    'gets its rows from a private function',
    false,
    "describe.each(tainted())('a', () => { it('b', clean); });",
  ],
  ['is defined by a private helper', false, "describe(clean(), () => { tainted('a'); });"],
  [
    'follows a private test on a shared cluster',
    false,
    "const c = await clean(); it('a', tainted); it('b', () => c);",
  ],
  ['does not use the package', false, "it('a', () => 1 + 1);"],
])('a test that %s qualifies: %s', async (_, expected, source) => {
  expect((await analyse(source)).isIncluded).toBe(expected);
});

test('a rewritten file keeps the tests that qualify, and imports the package', async () => {
  const { text } = await analyse("describe('a', () => { it('kept', clean); it('dropped', tainted); });");
  expect(text).toContain("it('kept', clean)");
  expect(text).toContain("import { open as open } from 'evenkeel/client';");
  expect(text).not.toMatch(/dropped|tainted|secret|src\//);
});

const LISTED: Difference = { releases: ['0.4.0'], test: 'a', failure: /got 2/, reason: '1 was wrong' };

test.each([
  ['a listed failure', 'a', 'failed', 'got 2', []],
  ['a listed test that is skipped', 'a', 'skipped', '', []],
  ['a listed test that fails in another way', 'a', 'failed', 'got 3', ['a fails']],
  ['a listed test with a second failure', 'a', 'failed', 'got 2, got 3', ['a fails']],
  ['a listed test that passes', 'a', 'passed', '', ['a no longer differs']],
  ['another failure in place of the listed one', 'b', 'failed', 'got 2', ['b fails', 'a no longer differs']],
])('the verdict on %s', (_, name, status, message, expected) => {
  expect(
    problemsOf([{ name, status, failures: message.split(', ') }], [LISTED]).map((line) => line.split(':')[0]),
  ).toEqual(expected);
});

test('a test with a race may pass, and may fail only in the listed way', () => {
  const problems = (status: string, ...failures: string[]) =>
    problemsOf([{ name: 'a', status, failures }], [{ ...LISTED, isRace: true }]).length;
  expect([problems('passed'), problems('failed', 'got 2'), problems('failed', 'got 3')]).toEqual([0, 0, 1]);
});
