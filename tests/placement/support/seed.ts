/** The seed of random tests. Every title prints it; TEST_SEED sets another. */
export const SEED = Number(process.env['TEST_SEED'] ?? 19_507);
