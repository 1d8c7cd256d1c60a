import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';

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
  'tests/placement/{balance,cases,layout/load/skews,same-everywhere,tight-caps,what-if/modes}.test.ts',
  'tests/scripts/{audit,release}.test.ts',
  'tests/sim/{faults/*,checks/linearizability}.test.ts',
  'tests/src/access/{limits,matrix,tokens}.test.ts',
  'tests/src/apply/{same-bytes,slices}.test.ts',
  'tests/src/backup/new-group.test.ts',
  'tests/src/broker/{hanging-leader,import}.test.ts',
  'tests/src/cli/{commands/broker/modes,commands/console/command,commands/placement/stop,framework/output/standard-output}.test.ts',
  'tests/src/client/{kit/in-sync-model,session/shutdown}.test.ts',
  'tests/src/control/{brokers/unresponsive,operator-service,planner/open-plan,planner/worker-planner}.test.ts',
  'tests/src/kafka/properties.test.ts',
  'tests/src/log/crash-points.test.ts',
  'tests/src/node/members/membership.test.ts',
  'tests/src/state/tables/shard-map.test.ts',
  'tests/src/wire/{broker/watch,peer/tls,rpc/registry}.test.ts',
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
  maxWorkers: '100%',
};
/** Two files at a time, because they mostly wait. More would starve each other's elections. */
const PROCESSES = { testTimeout: 120_000, hookTimeout: 60_000, maxWorkers: 2 };
/** Each seed file uses all cores itself. */
const SEEDS = { include: SIM, testTimeout: 240_000, fileParallelism: false };
/** All random runs (`tests/support/scale.ts`). */
const FULL = { env: { TEST_RUNS: process.env['TEST_RUNS'] ?? '1' } };

/** `npm test` runs the first four, one after the other. `test:long` and `check:deploy` run those named after their mode. */
const PROJECTS = [
  {
    name: 'unit',
    ...IN_PROCESS,
    include: ['tests/**/*.test.ts'],
    exclude: [...IN_PROCESS.exclude, ...SLOW],
    testTimeout: 60_000,
  },
  { name: 'isolated', include: ISOLATED, testTimeout: 60_000 },
  { name: 'cluster', ...PROCESSES, include: QUICK_CLUSTER },
  { name: 'sim', ...SEEDS },
  { name: 'long-unit', ...IN_PROCESS, ...FULL, include: [...RANDOM, ...SLOW], testTimeout: 300_000 },
  { name: 'long-cluster', ...PROCESSES, ...FULL, include: CLUSTER, exclude: QUICK_CLUSTER },
  { name: 'long-sim', ...SEEDS, ...FULL },
  { name: 'deploy', include: DEPLOY, testTimeout: 300_000, hookTimeout: 600_000, fileParallelism: false },
];

/** The suite that a project belongs to, or that `--mode` chooses. */
const suiteOf = (name: string): string => /^(long|deploy)\b/.exec(name)?.[0] ?? 'quick';

export default defineConfig(({ mode }) => ({
  test: {
    coverage: {
      provider: 'v8',
      include: ['raft/**/*.ts', 'placement/**/*.ts', 'src/**/*.ts'],
      reporter: ['text-summary', 'html'],
    },
    projects: PROJECTS.filter(({ name }) => suiteOf(name) === suiteOf(mode)).map((test, groupOrder) => ({
      test: { ...test, sequence: { groupOrder }, experimental: { fsModuleCache: true } },
    })),
  },
}));
