/**
 * Reads an own property of an object whose keys are users' text. `constructor` is a valid id, and every
 * object inherits a property of that name.
 */
export function ownValue<T>(map: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(map, key) ? map[key] : undefined;
}
