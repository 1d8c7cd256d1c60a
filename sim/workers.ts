import { fork, type ChildProcess } from 'node:child_process';
import type { SimResult } from './run.ts';

/**
 * The flags of the worker processes. A seed makes much short-lived garbage, so the young generation is large.
 * The collector gets one thread, because other seeds need the other cores.
 */
const WORKER_FLAGS = ['--min-semi-space-size=64', '--max-semi-space-size=64', '--single-threaded-gc'];

/** A seed to run, and the options for drawing its plan. */
export interface SeedTask {
  readonly seed: number;
  /** Whether to run consensus alone instead of whole nodes. */
  readonly raft: boolean;
  /** Kinds of fault to use instead of those that the seed would draw. */
  readonly only?: readonly string[];
}

export interface PlayedSeed {
  readonly task: SeedTask;
  readonly result: SimResult;
  readonly tookMs: number;
}

export interface WorkersOptions {
  /** The number of processes. */
  readonly jobs: number;
  /** The path of the compiled `worker.js`. */
  readonly worker: string;
  /** Called for each finished seed. If it returns false, no further seed starts. */
  readonly onPlayed: (played: PlayedSeed) => boolean;
}

/**
 * Runs all tasks in several processes. Each process takes the next task when it is free, and runs many,
 * because compiling the hot functions costs as much as the first dozen seeds. Rejects if a process exits
 * early.
 */
export async function playInWorkers(tasks: Iterable<SeedTask>, options: WorkersOptions): Promise<void> {
  const queue = tasks[Symbol.iterator]();
  let goesOn = true;
  const work = async (worker: ChildProcess): Promise<void> => {
    while (goesOn) {
      const next = queue.next();
      if (next.done === true) return;
      goesOn = options.onPlayed(await ask(worker, next.value)) && goesOn;
    }
  };
  const workers = Array.from({ length: options.jobs }, () =>
    fork(options.worker, { execArgv: WORKER_FLAGS }),
  );
  try {
    await Promise.all(workers.map(work));
  } finally {
    for (const worker of workers) worker.kill();
  }
}

function ask(worker: ChildProcess, task: SeedTask): Promise<PlayedSeed> {
  return new Promise((resolve, reject) => {
    const onExit = (): void => reject(new Error(`the process that played seed ${task.seed} ended`));
    worker.once('exit', onExit);
    worker.once('message', (played) => {
      worker.off('exit', onExit);
      resolve(played as PlayedSeed);
    });
    worker.send(task);
  });
}
