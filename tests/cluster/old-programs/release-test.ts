import { expect, onTestFinished, test } from 'vitest';
import { buildRelease, hasRelease } from '../../../scripts/build-release.mjs';
import { temporaryDirectory } from '../../support/data-directories.ts';
import { COMMITS, type Release } from '../../support/fixtures.ts';
import { lacksProgram } from '../../support/processes/installed.ts';
import { DIFFERENCES } from './differences.ts';
import { runTests } from './run.ts';
import { problemsOf } from './verdict.ts';
import { prepareWorkspace } from './workspace.ts';

/** Far more tests than this qualify. A lower count means that the selection is broken. */
const MIN_PASSED = 500;

/** Defines the test that runs the examples and tests of a release. Each release has a file, and so a nightly part, of its own. */
export function testProgramsOf(release: Release): void {
  test(
    `the examples and tests of ${release} pass with this package, apart from the listed differences`,
    { timeout: 3_600_000 },
    async ({ annotate, signal, skip }) => {
      if (!hasRelease(COMMITS[release])) lacksProgram({ skip }, 'a shallow clone lacks its commit');
      const { path, remove } = await temporaryDirectory();
      onTestFinished(remove);
      const { folder, files, allFiles, exampleFiles } = prepareWorkspace(
        buildRelease(COMMITS[release]),
        path,
      );
      expect(exampleFiles).not.toEqual([]);
      expect(files, 'the tests that run the examples').toEqual(expect.arrayContaining([...exampleFiles]));

      const outcomes = await runTests(folder, signal);
      const count = (wanted: string): number => outcomes.filter(({ status }) => status === wanted).length;
      await annotate(
        `${files.length} of ${allFiles.length} test files qualify: ` +
          `${count('passed')} tests pass, ${count('failed')} differ, ${count('skipped')} are skipped`,
      );
      const listed = DIFFERENCES.filter(({ releases }) => releases.includes(release));
      expect(problemsOf(outcomes, listed)).toEqual([]);
      expect(count('passed')).toBeGreaterThan(MIN_PASSED);
    },
  );
}
