import { expect, test } from 'vitest';
import { RELEASES } from '../../support/fixtures.ts';
import { DIFFERENCES } from './differences.ts';
import { testProgramsOf } from './release-test.ts';

test('the list of differences names only the last two releases', () => {
  expect(RELEASES.slice(-2)).toEqual(expect.arrayContaining(DIFFERENCES.flatMap(({ releases }) => releases)));
});

testProgramsOf(RELEASES.at(-1)!);
