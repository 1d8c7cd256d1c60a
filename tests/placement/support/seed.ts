/** The seed of random tests. Every title prints it; EVENKEEL_SEED sets another. */
export const SEED = Number(process.env['EVENKEEL_SEED'] ?? 19_507);
