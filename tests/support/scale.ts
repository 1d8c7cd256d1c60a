/** The share of its random runs that a test makes: a tenth in `npm test` and `test:commit`, all in `test:long`. */
export const SCALE = Number(process.env['TEST_RUNS'] ?? 0.1);

/** How many of `count` random runs to make. At least one. */
export const scaled = (count: number): number => Math.max(1, Math.round(count * SCALE));
