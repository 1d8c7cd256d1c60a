/**
 * How many keys must fail in a row to be more than a few bad keys. `few` is enough on a worker that has never
 * loaded a key, and `many` are needed on any other.
 */
export const FAILED_KEYS = { few: 3, many: 10 } as const;
