// The tests of the last two releases that may fail with this package. A break has no place here: mend it.
import type { Release } from '../../support/fixtures.ts';

export interface Difference {
  readonly releases: readonly Release[];
  /** The file and the titles, joined by ` > `. */
  readonly test: string;
  /** The failure that is allowed. Any other failure of the test still counts. */
  readonly failure: RegExp;
  /** The wrong result that a later release has corrected, or the addition that the test rules out. */
  readonly reason: string;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    releases: ['0.4.0', '0.5.0'],
    test: 'tests/cluster/disk.test.ts > a full disk > hazard 31: a node whose disk is full stops with exit code 70, loses nothing, and returns once it has room',
    failure: /to match \/No space left on device; free some sp/,
    reason:
      'The message said to restart the node, also on a broker. Release 0.6.0 says to start the process again, with the same code and exit status.',
  },
  {
    releases: ['0.4.0'],
    test: 'tests/src/upgrade/migration.test.ts > data of a newer release are refused as newer > a cluster file',
    failure: /expected error to match asymmetric matcher/,
    reason:
      'The test uses version 2 as a format of the future. Release 0.5.0 added that version, so `newer_format` would now be a wrong answer.',
  },
  {
    releases: ['0.4.0'],
    test: 'tests/placement/model/layout/event.test.ts > a change of the policy is an event only if a layout depends on the setting',
    failure: /expected 'zonePolicy balanceTotals restoreAfter/,
    reason:
      'The test lists every policy key that a layout depends on. Release 0.5.0 added `balanceTotals`, which corrects the uneven totals of copies in uneven zones.',
  },
  {
    releases: ['0.4.0'],
    test: 'tests/src/client/worker/worker.test.ts > joining > names mistake 2 in the options',
    failure: /but got 'joinCluster: resources must be an obj/,
    reason:
      'The example in the error message advised 64 shards, and release 0.5.0 advises 256. The call is refused as before, with the same code.',
  },
  {
    releases: ['0.4.0'],
    test: 'tests/docs/commands.test.ts > the commands of docs/guides/kafka.md work, and print what it shows',
    failure: /^AssertionError: evenkeel kafka (levels|plan|assign) /,
    reason:
      'These reports were silent about the loss of a rack, and release 0.5.0 added a table and notes. `kafka assign` prints them to standard error, so its result is the same.',
  },
  {
    releases: ['0.5.0'],
    test: 'tests/docs/commands.test.ts > the commands of docs/guides/kafka.md work, and print what it shows',
    failure: /^AssertionError: evenkeel kafka plan /,
    reason:
      'A note in the report said "level", and release 0.6.0 says "balanced". Only people read that sentence.',
  },
  {
    releases: ['0.4.0', '0.5.0'],
    test: 'tests/cluster/dev.test.ts > evenkeel dev > exits with 1 if the cluster is not level in time',
    failure: /to match \/not level/,
    reason:
      'The message said "not level", and release 0.6.0 says "not balanced". The exit status is the same.',
  },
  ...[
    "tests/cluster/console/file.test.ts > the views pass axe-core and fit the window: 'light', 1280 px",
    "tests/cluster/console/file.test.ts > the views pass axe-core and fit the window: 'dark', 375 px",
    'tests/cluster/console/live.test.ts > an approval in one tab levels the example, while another tab shows it live',
    'tests/cluster/console/live.test.ts > a lost node, quorum and connection each get a banner, every view still opens, and the page recovers',
  ].map((test): Difference => ({
    releases: ['0.4.0'],
    test,
    failure: /waiting for getByRole.*(Levels|all level)/,
    reason:
      'The test finds parts of the console by the word "level", which release 0.5.0 replaced with "balance". Only people read those headings.',
  })),
];
