/** The first back-off of a shard or a worker, ms. It is short, because the evidence is thin and most causes pass. */
export const FIRST_BACK_OFF_MS = 10_000;
const LONGEST_BACK_OFF_MS = 86_400_000;

/** Each relapse doubles a back-off, so none outlasts its cause by much more than that cause has lasted. */
export function backOffMs(firstMs: number, relapses: number): number {
  return Math.ceil(Math.min(firstMs * 2 ** relapses, LONGEST_BACK_OFF_MS));
}
