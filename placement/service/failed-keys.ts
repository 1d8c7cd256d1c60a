/** How many keys must fail in a row: a few as a rule, and many where single failures are common or other proof is lacking. */
export const FAILED_KEYS = { few: 3, many: 10 } as const;
