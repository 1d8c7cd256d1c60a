import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

export const THIS_BUILD = join(import.meta.dirname, '..', '..');
/** A benchmark sets `BENCH_BUILD` for the processes that measure another build. */
const MEASURED_BUILD = process.env['BENCH_BUILD'] ?? THIS_BUILD;

/**
 * Loads a module from `dist/`, with the type of its source, so that the benchmarks measure what is shipped.
 */
export async function built<T>(path: string, build = MEASURED_BUILD): Promise<T> {
  return (await import(pathToFileURL(resolve(build, 'dist', path)).href)) as T;
}
