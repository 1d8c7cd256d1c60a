/** How many keys must fail in a row: a few on a worker that has never loaded one, and many wherever single keys are known to work or fail. */
export const FAILED_KEYS = { few: 3, many: 10 } as const;
