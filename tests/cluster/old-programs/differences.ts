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
  /** The test has a race of its own, so it fails only now and then. Today's version of it must be free of that race. */
  readonly isRace?: true;
}

/** Lists a test with a race for both releases, which have it in files of different names. */
const race = (
  files: Partial<Record<Release, string>>,
  title: string,
  failure: RegExp,
  reason: string,
): Difference[] =>
  Object.entries(files).map(([release, file]) => ({
    releases: [release as Release],
    test: `tests/cluster/${file} > ${title}`,
    failure,
    reason,
    isRace: true,
  }));

const SHORT_LEASE = 'The test allows no lost lease, and its lease of 3.5 s is too short for a busy machine.';

export const DIFFERENCES: readonly Difference[] = [
  {
    releases: ['0.5.0'],
    test: 'tests/cluster/disk.test.ts > a full disk > hazard 31: a node whose disk is full stops with exit code 70, loses nothing, and returns once it has room',
    failure: /to match \/No space left on device; free some sp/,
    reason:
      'The message said to restart the node, also on a broker. Release 0.6.0 says to start the process again, with the same code and exit status.',
  },
  {
    releases: ['0.5.0'],
    test: 'tests/docs/commands.test.ts > the commands of docs/guides/kafka.md work, and print what it shows',
    failure: /^AssertionError: evenkeel kafka plan /,
    reason:
      'A note in the report said "level", and release 0.6.0 says "balanced". Only people read that sentence.',
  },
  {
    releases: ['0.5.0'],
    test: 'tests/cluster/dev.test.ts > evenkeel dev > exits with 1 if the cluster is not level in time',
    failure: /to match \/not level/,
    reason:
      'The message said "not level", and release 0.6.0 says "not balanced". The exit status is the same.',
  },
  {
    releases: ['0.6.0'],
    test: 'tests/cluster/services/leaving-callers.slow.test.ts > under Koa 2, a caller who leaves keeps the turn of its key until its route has returned',
    failure: /expected 503 to be 200/,
    reason:
      'Release 0.6.0 took any read of `socket.writable` for the end of a route, so a logger let two ordered requests overlap. Koa 2 gives no other sign, and needs the middleware of the guide.',
  },
  ...race(
    { '0.5.0': 'moves.test.ts', '0.6.0': 'moves.long.test.ts' },
    'a real destination that hangs after the fence > loses the shard within fenceTimeoutMs, with all its records',
    /timed out waiting for (the fence|the shard back)/,
    'The test has 1.5 s to suspend the destination. If it is later, the move rightly succeeds.',
  ),
  ...race(
    { '0.5.0': 'services/frameworks.test.ts', '0.6.0': 'services/frameworks.long.test.ts' },
    'the Yjs service keeps every acknowledged edit through a join, a deploy and kill -9',
    /to deeply equal \[\s*\+?0,|the lease was not renewed/,
    "The test trusts the provider's `hasUnsyncedChanges`, which is wrong after a reconnection, and allows no lost lease.",
  ),
  ...['express', 'fastify'].flatMap((name) =>
    race(
      { '0.5.0': 'services/frameworks.test.ts', '0.6.0': 'services/frameworks.long.test.ts' },
      `the ${name} service loses and doubles no write, and fails none in a deploy`,
      /ended with 0: .*the lease was not renewed/,
      SHORT_LEASE,
    ),
  ),
  ...race(
    { '0.5.0': 'services/rooms.test.ts', '0.6.0': 'services/rooms.slow.test.ts' },
    'two browsers share a room through different workers, a deploy and kill -9',
    /ended with 0: .*the lease was not renewed/,
    SHORT_LEASE,
  ),
  ...race(
    { '0.5.0': 'fenced-counter.test.ts', '0.6.0': 'fenced-counter.slow.test.ts' },
    'the fenced counter gives out no number twice through ten hand-overs with slow writes',
    /could not join within 10000 ms/,
    'The test gives a join 10 s on a thread that it shares with the node and PostgreSQL.',
  ),
  ...race(
    { '0.5.0': 'metrics.test.ts', '0.6.0': 'metrics.slow.test.ts' },
    '/metrics of a real quorum > shows a drain without enough capacity, a change of leader, a dead broker and the last copy of a shard',
    /steps_total\{step="\w+",reason="\w+"\} is 0/,
    'The test expects the counters of one Raft leader, but a busy machine can cause an election.',
  ),
];
