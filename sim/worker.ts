import { drawPlan } from './plan.ts';
import { runPlan } from './run.ts';
import { RAFT_TARGET } from './targets/raft-member.ts';
import { SERVER_TARGET } from './targets/server-member.ts';
import type { PlayedSeed, SeedTask } from './workers.ts';

// Stack traces are expensive, and a failing seed is run again alone.
Error.stackTraceLimit = 0;
// Every frame and write takes its bytes from the pool.
Buffer.poolSize = 256 * 1024;

async function playTask(task: SeedTask): Promise<PlayedSeed> {
  const { seed, raft, only } = task;
  const begunMs = performance.now();
  const plan = drawPlan(seed, { brokers: !raft, ...(only === undefined ? {} : { only }) });
  const result = await runPlan(plan, raft ? RAFT_TARGET : SERVER_TARGET);
  return { task, result, tookMs: performance.now() - begunMs };
}

process.on('message', (task: SeedTask) => {
  playTask(task).then(
    (played) => process.send?.(played),
    (error: unknown) => {
      console.error(error);
      process.exit(1);
    },
  );
});
