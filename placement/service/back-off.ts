import { TIMES } from './times.ts';

/**
 * Returns the length of a back-off, which doubles with each relapse. So a back-off never outlasts its cause
 * by much more than the cause has lasted.
 */
export function backOffMs(firstMs: number, relapses: number): number {
  return Math.ceil(Math.min(firstMs * 2 ** relapses, TIMES.lastBackOffMs));
}
