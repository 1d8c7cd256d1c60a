/** Changes the count under a key. A count of 0 is removed, so the map holds only what is there. */
export function addTo<Key>(counts: Map<Key, number>, key: Key, by: number): void {
  if (by === 0) return;
  const count = (counts.get(key) ?? 0) + by;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}

/** Returns the value under a key, which is made first if there is none. The console runs this code, and Firefox 140 lacks `getOrInsertComputed`. */
export function entryOf<Key, Value>(values: Map<Key, Value>, key: Key, make: () => Value): Value {
  let value = values.get(key);
  if (value === undefined) values.set(key, (value = make()));
  return value;
}
