/** Stands in for Node's function in the browser (console/vite.config.ts). */
export function createRequire(): never {
  throw new Error('the console reads only JSON');
}
