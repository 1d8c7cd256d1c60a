import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { SCALE, scaled } from '../support/scale.ts';
import { drawPlan, RAFT_TARGET, runPlan, SERVER_TARGET } from '../../sim/index.ts';
import { playInWorkers, type SeedTask } from '../../sim/workers.ts';

/** Consensus alone is three times as fast, and finds its faults within as many seeds. */
const SEEDS = { raft: scaled(140), system: scaled(40) };
const ROOT = join(import.meta.dirname, '../..');

/** Consensus first: its seeds are shorter and warm up the shared code. */
const TASKS: readonly SeedTask[] = [
  ...Array.from({ length: SEEDS.raft }, (_, i) => ({ seed: i + 1, raft: true })),
  ...Array.from({ length: SEEDS.system }, (_, i) => ({ seed: i + 1, raft: false })),
];

describe('the simulated world', () => {
  beforeAll(() => {
    execFileSync('npm', ['run', '--silent', 'build:sim'], { cwd: ROOT });
  });

  it(`stays safe and recovers in ${TASKS.length} seeds`, async () => {
    const failures: string[] = [];
    let played = 0;
    await playInWorkers(TASKS, {
      // Each process compiles the hot functions again, which costs more than the few seeds of `test:commit`.
      jobs: SCALE < 1 ? 1 : availableParallelism(),
      worker: join(ROOT, 'dist-sim/worker.js'),
      onPlayed: ({ task, result }) => {
        played++;
        const which = `seed ${task.seed}${task.raft ? ' --raft' : ''}`;
        if (result.failure !== null) failures.push(`${which}: ${result.failure}`);
        return true;
      },
    });
    expect(failures).toEqual([]);
    expect(played).toBe(TASKS.length);
  }, 1_800_000);

  // Slow outside the bundle, so only the long suite runs it.
  it.runIf(SCALE >= 1)('gives the same history for the same seed', async () => {
    for (const [target, brokers] of [
      [SERVER_TARGET, true],
      [RAFT_TARGET, false],
    ] as const) {
      const plan = drawPlan(4, { brokers });
      const first = await runPlan(plan, target);
      expect(await runPlan(plan, target)).toEqual(first);
      expect(first.failure).toBeNull();
      expect(first.virtualMs).toBeGreaterThanOrEqual(60_000);
    }
  });
});
