// The tests of the last two releases that may fail with this package. A break has no place here: fix it.
import type { Release } from '../../support/fixtures.ts';

export interface Difference {
  readonly releases: readonly Release[];
  /** The file and the titles, joined by ` > `. */
  readonly test: string;
  /** The failure that is allowed. Any other failure of the test still counts. */
  readonly failure: RegExp;
  /** The wrong result that a later release has corrected, or the addition that the test rules out. */
  readonly reason: string;
  /** The test has a race of its own, so it fails only now and then. Today's version of it must be free of that race. */
  readonly isRace?: true;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    releases: ['0.8.0'],
    test: 'tests/cluster/services/postgres-store.slow.test.ts > changes > of one key run in order, also if they are async, and each takes one statement',
    failure: /expected \{ statements: [12]?\d, stored: .* to deeply equal \{ statements: 30, /,
    reason:
      'Changes of one key share their writes, so they take fewer statements. They are stored in the same order.',
  },
  {
    releases: ['0.8.0'],
    test: 'tests/cluster/services/postgres-faults.long.test.ts > through a deploy, kill -9 and crashes of the database, no change is lost or doubled, and the history is linearizable',
    failure: /ended with 0: evenkeel: the pool has a query_timeout, but PostgreSQL has no statement_timeout/,
    reason:
      "The test wants a worker to print nothing, but the store warns once of that release's pool, which can use up the database's connections.",
  },
];
