import { defineConfig } from 'vitest/config';

/** These replace a module or count garbage, so each needs a process of its own. */
const ISOLATED = ['tests/src/platform/disk-leveldb.test.ts', 'tests/src/sim/memory.test.ts'];

/**
 * unit: everything that runs in this process. Its files share workers, which load each module once.
 * cluster: real processes of the built binary, two files at a
 * time, because they mostly wait; more would starve each other's elections. sim: the simulated world, by seed. One
 * project after the other.
 */
export default defineConfig({
  test: {
    coverage: {
      provider: 'v8',
      include: ['raft/**/*.ts', 'placement/**/*.ts', 'src/**/*.ts'],
      // The simulator is a test itself.
      exclude: ['src/sim/**'],
      reporter: ['text-summary', 'html'],
    },
    projects: [
      {
        test: {
          name: 'unit',
          sequence: { groupOrder: 0 },
          include: ['tests/**/*.test.ts'],
          exclude: [
            'tests/cluster/**',
            'tests/docs/{commands,operating}.test.ts',
            'tests/sim/**',
            ...ISOLATED,
          ],
          testTimeout: 60_000,
          setupFiles: ['tests/support/fixed-seed.ts'],
          isolate: false,
          maxWorkers: '100%',
        },
      },
      { test: { name: 'isolated', sequence: { groupOrder: 1 }, include: ISOLATED, testTimeout: 60_000 } },
      {
        test: {
          name: 'cluster',
          sequence: { groupOrder: 2 },
          include: ['tests/cluster/**/*.test.ts', 'tests/docs/{commands,operating}.test.ts'],
          testTimeout: 120_000,
          hookTimeout: 60_000,
          maxWorkers: 2,
        },
      },
      {
        test: {
          name: 'sim',
          sequence: { groupOrder: 3 },
          include: ['tests/sim/**/*.test.ts'],
          testTimeout: 240_000,
          fileParallelism: false,
        },
      },
    ],
  },
});
