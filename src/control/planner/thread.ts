import { Worker, type WorkerOptions } from 'node:worker_threads';

const OPTIONS: WorkerOptions = { name: 'planner' };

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
