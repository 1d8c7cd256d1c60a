import { Worker, type WorkerOptions } from 'node:worker_threads';

/**
 * Size of a semi-space of V8's young generation. The thread keeps most of the rows that it gets; with the default of 16 MiB, V8
 * copies them too often.
 */
const SEMI_SPACE_MIB = 32;

// The young generation is three semi-spaces large.
const OPTIONS: WorkerOptions = {
  name: 'planner',
  resourceLimits: { maxYoungGenerationSizeMb: 3 * SEMI_SPACE_MIB },
};

/** Starts the planner's thread from `worker.js` in a build, or from `worker.ts` through tsx in the sources. */
export function spawnPlanner(): Worker {
  if (!import.meta.url.endsWith('.ts')) {
    return new Worker(new URL('./worker.js', import.meta.url), OPTIONS);
  }
  const source = new URL('./worker.ts', import.meta.url).href;
  const boot = `
    import('tsx/esm/api').then(({ register }) => {
      register();
      return import(${JSON.stringify(source)});
    });`;
  return new Worker(boot, { ...OPTIONS, eval: true });
}
