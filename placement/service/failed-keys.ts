/**
 * How many keys must fail in a row to count against a worker. `few` is enough on a worker that has never
 * loaded a key. `many` are needed if other keys have loaded there, or if other workers have failures too.
 * A worker fails far more keys than another if it fails `ratio` times as many.
 */
export const FAILED_KEYS = { few: 3, many: 10, ratio: 10 } as const;
