import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';

/** Starts the planner's thread from `worker.js` in a build, or from `worker.ts` in the sources. */
export function spawnPlanner(): Worker {
  return new Worker(new URL(`./worker${extname(import.meta.url)}`, import.meta.url), { name: 'planner' });
}
