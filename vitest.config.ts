import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { SlowestFiles } from './scripts/slowest-files.ts';

/** These replace a module or count garbage, so each needs a process of its own. */
const ISOLATED = ['tests/src/platform/disk/{errors,leveldb-disk}.test.ts', 'tests/sim/memory.test.ts'];
/** These start real processes of the built binary. */
const CLUSTER = ['tests/cluster/**/*.test.ts', 'tests/docs/{commands,operating}.test.ts'];
/** The few of them that `npm test` runs. */
const QUICK_CLUSTER = ['tests/cluster/{level,transfer}.test.ts'];
const SIM = ['tests/sim/seeds.test.ts'];
/** These check the deployment files with programs that npm does not install. */
const DEPLOY = ['tests/deploy/**/*.test.ts'];

/** These play whole scenarios, search exhaustively or start other programs, and take many seconds each. */
const SLOW = [
  'tests/placement/{balance,cases,layout/large,layout/load/skews,layout/load/stage,same-everywhere,tight-caps,what-if/modes}.test.ts',
  'tests/scripts/{audit,release}.test.ts',
  'tests/sim/{faults/*,checks/linearizability}.test.ts',
  'tests/src/access/{guard,limits,matrix,tokens}.test.ts',
  'tests/src/apply/{same-bytes,slices}.test.ts',
  'tests/src/backup/new-group.test.ts',
  'tests/src/broker/{hanging-leader,import,repetition}.test.ts',
  'tests/src/cli/{commands/broker/modes,commands/console/command,commands/placement/stop,framework/output/standard-output}.test.ts',
  'tests/src/client/{kit/in-sync-model,session/shutdown,worker/deploys,worker/sick}.test.ts',
  'tests/src/control/{brokers/unresponsive,fleet,operator-service,planner/layouts,planner/live-plan,planner/open-plan,planner/worker-planner}.test.ts',
  'tests/src/kafka/properties.test.ts',
  'tests/src/log/crash-points.test.ts',
  'tests/src/node/members/membership.test.ts',
  'tests/src/state/tables/shard-map.test.ts',
  'tests/src/upgrade/migration.test.ts',
  'tests/src/wire/{broker/watch,peer/backlog,peer/tls,rpc/registry}.test.ts',
];

/** The files that make more random runs in the long suite. */
const RANDOM = readdirSync(join(import.meta.dirname, 'tests'), { recursive: true, encoding: 'utf8' })
  .map((name) => `tests/${name}`)
  .filter((file) => file.endsWith('.test.ts'))
  .filter((file) =>
    /\bscaled\(|storage-conformance/.test(readFileSync(join(import.meta.dirname, file), 'utf8')),
  );

/** `.ci/run` sets this, because its long suite repeats the random tests with more runs. */
const SKIPS_RANDOM = process.env['TEST_SKIP_RANDOM'] === '1';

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

/** These share the cores, and begin in the order of their names. */
const QUICK_PROJECTS = [
  { name: 'cluster', ...QUICK, include: QUICK_CLUSTER },
  { name: 'isolated', ...QUICK, include: ISOLATED },
  { name: 'sim', ...QUICK, include: SKIPS_RANDOM ? [] : SIM },
  {
    name: 'unit',
    ...QUICK,
    ...IN_PROCESS,
    include: ['tests/**/*.test.ts'],
    exclude: [...IN_PROCESS.exclude, ...SLOW, ...(SKIPS_RANDOM ? RANDOM : [])],
  },
];

/** Whether these tests only compute. Others may wait for sockets or threads, whose deadlines pass if they get too little CPU. */
const onlyComputes = (files: string): boolean => /^tests\/(placement|raft|sim|src\/kafka)\//.test(files);

/** These run one after the other. `.ci/run` runs `long-model` and `long-sim` at a low priority beside the others. */
const LONG_PROJECTS = [
  ...['long-model', 'long-unit'].map((name) => ({
    name,
    ...LONG,
    ...IN_PROCESS,
    include: [...RANDOM, ...SLOW].filter((files) => onlyComputes(files) === (name === 'long-model')),
    maxWorkers: '100%',
  })),
  // Two files at a time. More would starve each other's elections.
  {
    name: 'long-cluster',
    ...LONG,
    testTimeout: 180_000,
    include: CLUSTER,
    exclude: QUICK_CLUSTER,
    maxWorkers: 2,
  },
  // This file uses all cores itself.
  { name: 'long-sim', ...LONG, include: SIM },
].map((project, groupOrder) => ({ ...project, sequence: { groupOrder } }));

const DEPLOY_PROJECTS = [
  { name: 'deploy', include: DEPLOY, testTimeout: 300_000, hookTimeout: 600_000, fileParallelism: false },
];

/** By `--mode`. Any other mode runs the quick suite. */
const SUITES: Record<string, readonly object[]> = { long: LONG_PROJECTS, deploy: DEPLOY_PROJECTS };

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
