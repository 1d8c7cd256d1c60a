import { drawPlan, RAFT_KIT, SERVER_KIT } from '../../sim/index.ts';
import { play } from './judge.ts';
import type { PlayedSeed, SeedTask } from './workers.ts';

// Stack traces are expensive, and a failing seed is run again alone.
Error.stackTraceLimit = 0;
// Every frame and write takes its bytes from the pool.
Buffer.poolSize = 256 * 1024;

async function playTask(task: SeedTask): Promise<PlayedSeed> {
  const { seed, raft, only } = task;
  const begunMs = performance.now();
  const plan = drawPlan(seed, { brokers: !raft, ...(only === undefined ? {} : { only }) });
  const result = await play(plan, raft ? RAFT_KIT : SERVER_KIT);
  return { task, result, tookMs: performance.now() - begunMs };
}

process.on('message', (task: SeedTask) => {
  void playTask(task).then((played) => process.send?.(played));
});
