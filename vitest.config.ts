import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { SlowestFiles } from './scripts/slowest-files.ts';

/** These replace a module or count garbage, so each needs a process of its own. */
const ISOLATED = ['tests/src/platform/disk/{errors,leveldb-disk}.test.ts', 'tests/sim/memory.test.ts'];
/** These start real processes of the built binary. */
const CLUSTER = ['tests/cluster/**/*.test.ts', 'tests/docs/{commands,operating}.test.ts'];
/** The one of them that `npm test` runs. */
const QUICK_CLUSTER = ['tests/cluster/level.test.ts'];
/** These build a release before the last one. */
const OLDER_RELEASES = ['tests/cluster/rolling/from-0.{1,2,3}.0.test.ts'];
/** Slow ones, most of whose faults the simulator plays too. `test:commit` leaves them to `test:long`. */
const SLOW_CLUSTER = [
  'tests/cluster/{bad-methods,bench-service,broker-check,chaos,layout,linearizable,live-plan,live-plan-random}.test.ts',
  'tests/cluster/{maintenance,moves,pause,size,stopping,wedge}.test.ts',
  'tests/cluster/{console/demo,matrix/*,rolling/copy-tls,services/frameworks}.test.ts',
];
/** Each keeps both cores busy, which would starve the others. */
const SATURATING = ['tests/cluster/bench-streams.test.ts', 'tests/cluster/services/apps.test.ts'];
const SIM = ['tests/sim/seeds.test.ts'];
/** These check the deployment files with programs that npm does not install. */
const DEPLOY = ['tests/deploy/**/*.test.ts'];

/** Unit tests that take a few seconds each. `npm test` leaves them to `test:commit`, and coverage counts them. */
const MEDIUM = [
  'tests/placement/{layout/disks,layout/layout,layout/load/search,layout/pairs,layout/uneven-zones,pools,properties}.test.ts',
  'tests/src/kafka/{run/traffic,uneven-racks}.test.ts',
  'tests/src/apply/{machine,size,users-text}.test.ts',
  'tests/src/backup/mistakes.test.ts',
  'tests/src/broker/trims.test.ts',
  'tests/src/cli/{commands,pinned}.test.ts',
  'tests/src/client/{kit/port/port,worker/worker}.test.ts',
  'tests/src/control/{leases/long-leases,long-moves,passes}.test.ts',
  'tests/src/platform/encoding/document.test.ts',
  'tests/src/state/tables/session-shares.test.ts',
  'tests/src/upgrade/{releases,restored}.test.ts',
  'tests/src/views/{conditions,per-revision}.test.ts',
];

/** These play whole scenarios, search exhaustively or start other programs, and take many seconds each. */
const SLOW = [
  'tests/placement/{balance,cases,layout/large,layout/load/skews,layout/load/stage,same-everywhere,tight-caps,what-if/modes}.test.ts',
  'tests/scripts/{audit,release}.test.ts',
  'tests/sim/{faults/*,checks/linearizability}.test.ts',
  'tests/src/access/{guard,limited,limits,matrix,tokens}.test.ts',
  'tests/src/apply/{same-bytes,slices}.test.ts',
  'tests/src/backup/new-group.test.ts',
  'tests/src/broker/{hanging-leader,import,repetition}.test.ts',
  'tests/src/cli/{commands/broker/modes,commands/console/command,commands/placement/stop,framework/output/standard-output}.test.ts',
  'tests/src/client/{kit/in-sync-model,session/shutdown,worker/back-off,worker/containment,worker/deaths,worker/deploys,worker/experiments,worker/rollout,worker/sick,worker/trials}.test.ts',
  'tests/src/control/{outages/unresponsive,fleet,operator-service,planner/layouts,planner/live-plan,planner/open-plan,planner/worker-planner}.test.ts',
  'tests/src/kafka/properties.test.ts',
  'tests/src/log/crash-points.test.ts',
  'tests/src/node/members/membership.test.ts',
  'tests/src/state/tables/shard-map.test.ts',
  'tests/src/upgrade/migration.test.ts',
  'tests/src/wire/{broker/watch,peer/backlog,peer/tls,rpc/registry}.test.ts',
];

/** Those of them that `test:commit` runs. */
const SLOW_IN_COMMIT = [
  'tests/placement/{balance,cases}.test.ts',
  'tests/sim/faults/{services,streams}.test.ts',
  ...SLOW.filter((files) => /^tests\/src\/(?!kafka)/.test(files)),
];

/** The files that make more random runs in the long suite. */
const RANDOM = readdirSync(join(import.meta.dirname, 'tests'), { recursive: true, encoding: 'utf8' })
  .map((name) => `tests/${name}`)
  .filter((file) => file.endsWith('.test.ts'))
  .filter((file) =>
    /\bscaled\(|storage-conformance/.test(readFileSync(join(import.meta.dirname, file), 'utf8')),
  );

/** Files share their workers, which then load each module once. */
const IN_PROCESS = {
  exclude: [...CLUSTER, ...SIM, ...ISOLATED, ...DEPLOY],
  setupFiles: ['tests/support/fixed-seed.ts'],
  isolate: false,
  // Tests make much garbage, little of it lives long, and other tests need the other cores.
  execArgv: ['--min-semi-space-size=64', '--max-semi-space-size=64', '--single-threaded-gc'],
};
/** Time limits only end a test that hangs. They leave room for a machine that is busy with other work. */
const QUICK = { testTimeout: 120_000, hookTimeout: 120_000, maxWorkers: '100%' };
/** With all random runs (`tests/support/scale.ts`). */
const LONG = {
  testTimeout: 600_000,
  hookTimeout: 120_000,
  env: { TEST_RUNS: process.env['TEST_RUNS'] ?? '1' },
};

const unitProjectsWithout = (files: readonly string[]): object[] => [
  { name: 'isolated', ...QUICK, include: ISOLATED },
  {
    name: 'unit',
    ...QUICK,
    ...IN_PROCESS,
    include: ['tests/**/*.test.ts'],
    exclude: [...IN_PROCESS.exclude, ...files],
  },
];

/** These share the cores, and begin in the order of their names. */
const QUICK_PROJECTS = [
  { name: 'cluster', ...QUICK, include: QUICK_CLUSTER },
  ...unitProjectsWithout([...MEDIUM, ...SLOW]),
];

/** Three files at a time, since they mostly wait. More would starve each other's elections. */
const PROCESSES = { ...LONG, testTimeout: 180_000, include: CLUSTER, maxWorkers: 3 };

const inTurn = (projects: readonly object[]): object[] =>
  projects.map((project, groupOrder) => ({ ...project, sequence: { groupOrder } }));

/** What `.ci/run` adds to the quick suite: the slower unit tests, the scenarios, the simulator, and the real processes. */
const COMMIT_PROJECTS = inTurn([
  {
    name: 'scenarios',
    ...QUICK,
    ...IN_PROCESS,
    testTimeout: LONG.testTimeout,
    include: [...SIM, ...MEDIUM, ...SLOW_IN_COMMIT],
    // With few seeds the simulator needs only one core, so it runs beside the others.
    exclude: [],
  },
  {
    name: 'processes',
    ...PROCESSES,
    exclude: [...QUICK_CLUSTER, ...OLDER_RELEASES, ...SLOW_CLUSTER, ...SATURATING],
  },
]);

/** All that the quick suite leaves out. */
const LONG_PROJECTS = inTurn([
  { name: 'long-unit', ...LONG, ...IN_PROCESS, include: [...RANDOM, ...MEDIUM, ...SLOW], maxWorkers: '100%' },
  { name: 'long-cluster', ...PROCESSES, exclude: [...QUICK_CLUSTER, ...SATURATING] },
  { name: 'long-busy', ...LONG, include: SATURATING, fileParallelism: false },
  // This file uses all cores itself.
  { name: 'long-sim', ...LONG, include: SIM },
]);

const DEPLOY_PROJECTS = [
  { name: 'deploy', include: DEPLOY, testTimeout: 300_000, hookTimeout: 600_000, fileParallelism: false },
];

/** By `--mode`. Any other mode runs the quick suite. */
const SUITES: Record<string, readonly object[]> = {
  commit: COMMIT_PROJECTS,
  coverage: unitProjectsWithout(SLOW),
  long: LONG_PROJECTS,
  deploy: DEPLOY_PROJECTS,
};

export default defineConfig(({ mode }) => ({
  test: {
    coverage: {
      provider: 'v8',
      include: ['raft/**/*.ts', 'placement/**/*.ts', 'src/**/*.ts'],
      reporter: ['text-summary', 'html'],
    },
    reporters: ['default', new SlowestFiles()],
    projects: (SUITES[mode] ?? QUICK_PROJECTS).map((test) => ({
      test: { ...test, experimental: { fsModuleCache: true } },
    })),
  },
}));
