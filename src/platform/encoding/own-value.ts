/** Reads a map whose keys are users' text. `constructor` is a valid id, and every object inherits that name. */
export function ownValue<T>(map: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(map, key) ? map[key] : undefined;
}
