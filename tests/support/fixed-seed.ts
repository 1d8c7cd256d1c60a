import * as fc from 'fast-check';
import { SEED } from '../placement/support/seed.ts';

// Without this, fast-check draws a seed from the clock, and a commit that passed once may fail the next time.
fc.configureGlobal({ seed: SEED });
