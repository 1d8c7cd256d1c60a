// The path of a test file says which suites run it, and how. CONTRIBUTING.md has the table.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { parseCLI } from 'vitest/node';
import { partOfFile } from './scripts/nightly-parts.ts';
import { SlowestFiles } from './scripts/slowest-files.ts';

/** The word before `.test.ts`. A file without such a word is quick. */
const TIERS = ['medium', 'slow', 'long'] as const;

interface TestFile {
  readonly path: string;
  readonly tier: 'quick' | (typeof TIERS)[number];
  /** `cluster` starts processes of the built binary, and `deploy` needs programs that npm does not install. */
  readonly kind: 'unit' | 'cluster' | 'deploy';
  /** The file replaces a module or counts garbage, so it needs a process of its own. */
  readonly isIsolated: boolean;
  /** With all its random runs the file keeps every core busy, which would starve other tests. */
  readonly runsAlone: boolean;
}

function classify(path: string): TestFile {
  const words = path.split('.');
  const folder = path.split('/')[1];
  return {
    path,
    tier: TIERS.find((tier) => words.includes(tier)) ?? 'quick',
    kind: folder === 'cluster' || folder === 'deploy' ? folder : 'unit',
    isIsolated: words.includes('isolated'),
    runsAlone: words.includes('alone'),
  };
}

/** `scripts/nightly.ts` sets these: the part to run, and the file for its report. */
const { TEST_PART: PART, TEST_REPORT: REPORT } = process.env;

const FILES = readdirSync(join(import.meta.dirname, 'tests'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.test.ts'))
  .map((name) => classify(`tests/${name}`))
  .filter(({ path }) => PART === undefined || partOfFile(path) === PART);

const filesWhere = (matches: (file: TestFile) => boolean): string[] =>
  FILES.filter(matches).map(({ path }) => path);

const sharesProcess = ({ kind, isIsolated }: TestFile): boolean => kind === 'unit' && !isIsolated;
const isInCommitSuite = ({ tier }: TestFile): boolean => tier === 'medium' || tier === 'slow';

/** A quick file with random runs is in the long suite too, where it makes ten times as many. */
const hasRandomRuns = ({ path }: TestFile): boolean =>
  /\bscaled\(|storage-conformance/.test(readFileSync(join(import.meta.dirname, path), 'utf8'));

/** Time limits only end a test that hangs. They leave room for a machine that is busy with other work. */
const QUICK = {
  testTimeout: 120_000,
  hookTimeout: 120_000,
  expect: { poll: { timeout: 60_000 } },
  maxWorkers: '100%',
};
const PATIENT = { ...QUICK, testTimeout: 600_000 };
/** Makes all random runs instead of a tenth: see `tests/support/scale.ts`. */
const ALL_RUNS = { env: { TEST_RUNS: process.env['TEST_RUNS'] ?? '1' } };

/** Files share their workers, which then load each module once. */
const SHARED_PROCESS = {
  setupFiles: ['tests/support/fixed-seed.ts'],
  isolate: false,
  // Tests make much garbage, little of it lives long, and other tests need the other cores.
  execArgv: ['--min-semi-space-size=64', '--max-semi-space-size=64', '--single-threaded-gc'],
};
/** Three files run at a time, since they mostly wait. More would starve each other's elections. */
const PROCESSES = { ...PATIENT, ...ALL_RUNS, maxWorkers: 3 };
const ONE_AT_A_TIME = { ...PATIENT, ...ALL_RUNS, maxWorkers: 1 };

const ISOLATED = { name: 'isolated', ...QUICK, include: filesWhere((file) => file.isIsolated) };
const DEPLOY = {
  name: 'deploy',
  include: filesWhere((file) => file.kind === 'deploy'),
  testTimeout: 300_000,
  hookTimeout: 600_000,
  fileParallelism: false,
};

const unitProject = (matches: (file: TestFile) => boolean): object => ({
  name: 'unit',
  ...QUICK,
  ...SHARED_PROCESS,
  include: filesWhere((file) => sharesProcess(file) && matches(file)),
});

const inTurn = (projects: readonly object[]): object[] =>
  projects.map((project, groupOrder) => ({ ...project, sequence: { groupOrder } }));

/** `npm test`. These projects share the cores, and begin in the order of their names. */
const quickSuite = (): object[] => [
  {
    name: 'cluster',
    ...QUICK,
    include: filesWhere(({ kind, tier }) => kind === 'cluster' && tier === 'quick'),
  },
  ISOLATED,
  unitProject(({ tier }) => tier === 'quick'),
];

const coverageSuite = (): object[] => [
  ISOLATED,
  unitProject(({ tier }) => tier === 'quick' || tier === 'medium'),
];

/** What `.ci/run` adds to the quick suite. With a tenth of the random runs, no file needs to run alone. */
const commitSuite = (): object[] =>
  inTurn([
    { ...unitProject(isInCommitSuite), name: 'scenarios', ...PATIENT },
    {
      name: 'processes',
      ...PROCESSES,
      include: filesWhere((file) => file.kind === 'cluster' && isInCommitSuite(file)),
    },
  ]);

/** All that the quick suite leaves out, apart from the checks of the deployment files. */
const longSuite = (): object[] =>
  inTurn([
    {
      ...unitProject((file) => !file.runsAlone && (file.tier !== 'quick' || hasRandomRuns(file))),
      name: 'long-unit',
      ...PATIENT,
      ...ALL_RUNS,
    },
    {
      name: 'long-cluster',
      ...PROCESSES,
      include: filesWhere(
        ({ kind, tier, runsAlone }) => kind === 'cluster' && tier !== 'quick' && !runsAlone,
      ),
    },
    { name: 'long-alone', ...ONE_AT_A_TIME, include: filesWhere((file) => file.runsAlone) },
  ]);

/** Every file, for a command that names paths. No npm script has built the binary then, so the projects do that. */
function everyFile(): object[] {
  const built = { globalSetup: ['tests/support/fresh-build.ts'] };
  const clusterFiles = (runsAlone: boolean): string[] =>
    filesWhere((file) => file.kind === 'cluster' && file.runsAlone === runsAlone);
  return inTurn([
    { ...unitProject(() => true), ...PATIENT },
    ISOLATED,
    { name: 'cluster', ...PROCESSES, ...built, include: clusterFiles(false) },
    { name: 'cluster-alone', ...ONE_AT_A_TIME, ...built, include: clusterFiles(true) },
    { ...DEPLOY, ...built },
  ]);
}

const SUITES: Record<string, () => object[]> = {
  commit: commitSuite,
  coverage: coverageSuite,
  long: longSuite,
  deploy: () => [DEPLOY],
};

/** `--mode` names a suite. Without it, a path runs the tests there, and no path runs the quick suite. */
function chooseProjects(mode: string): object[] {
  const { filter } = parseCLI(['vitest', ...process.argv.slice(2)], { allowUnknownOptions: true });
  return (SUITES[mode] ?? (filter.length > 0 ? everyFile : quickSuite))();
}

export default defineConfig(({ mode }) => ({
  test: {
    coverage: {
      provider: 'v8',
      include: ['raft/**/*.ts', 'placement/**/*.ts', 'src/**/*.ts'],
      reporter: ['text-summary', 'html'],
    },
    reporters: ['default', new SlowestFiles(), ...(REPORT === undefined ? [] : ['json'])],
    outputFile: { json: REPORT ?? '' },
    projects: chooseProjects(mode).map((test) => ({
      test: { ...test, fsModuleCache: true },
    })),
  },
}));
