import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

export const THIS_BUILD = join(import.meta.dirname, '..', '..');

/**
 * Loads a module from `dist/`, with the type of its source, so that the benchmarks measure what is shipped.
 */
export async function built<T>(path: string, build = THIS_BUILD): Promise<T> {
  return (await import(pathToFileURL(resolve(build, 'dist', path)).href)) as T;
}
