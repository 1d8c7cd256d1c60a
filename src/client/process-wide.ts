/**
 * Returns the one value of this name in the process, which is `initial` for the first caller.
 *
 * A program may load `@evenkeel/client` while its tests load `evenkeel/testing`, and each has its own copy of these
 * modules. The copies may be of different releases, so a name must keep its meaning and its type.
 */
export function processWide<T extends object>(name: string, initial: T): T {
  const key = Symbol.for(`evenkeel.${name}`);
  if (!(key in globalThis)) Reflect.defineProperty(globalThis, key, { value: initial });
  return (Reflect.get(globalThis, key) as T | undefined) ?? initial;
}
