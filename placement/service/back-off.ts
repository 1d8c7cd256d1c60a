import { TIMES } from './times.ts';

/** Each relapse doubles a back-off, so none outlasts its cause by much more than that cause has lasted. */
export function backOffMs(firstMs: number, relapses: number): number {
  return Math.ceil(Math.min(firstMs * 2 ** relapses, TIMES.lastBackOffMs));
}
