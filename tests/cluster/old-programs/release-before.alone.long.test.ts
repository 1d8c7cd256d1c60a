import { RELEASES } from '../../support/fixtures.ts';
import { testProgramsOf } from './release-test.ts';

testProgramsOf(RELEASES.at(-2)!);
