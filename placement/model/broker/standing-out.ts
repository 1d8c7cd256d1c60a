// Says what stands out from its peers. Each is compared with the others, so trouble that all share names nobody.

/** A time stands out if it is `times` as long as the usual one, lasts at least `ms`, and was measured `count` times. */
export const SLOW = { times: 5, ms: 100, count: 5 };

/** Returns the median of the other items of a sorted list, and of two middle ones the better. */
export function usualBeside<Item>(sorted: readonly Item[], own: Item): Item | undefined {
  const middle = (sorted.length - 2) >> 1;
  const at = sorted.indexOf(own);
  if (at < 0) return sorted[(sorted.length - 1) >> 1];
  return middle < 0 ? undefined : sorted[at <= middle ? middle + 1 : middle];
}

export function isSlow(typicalMs: number, usualMs: number | undefined): boolean {
  return usualMs !== undefined && typicalMs >= Math.max(SLOW.ms, SLOW.times * usualMs);
}

export function quickestFirst(a: { readonly typicalMs: number }, b: { readonly typicalMs: number }): number {
  return a.typicalMs - b.typicalMs;
}
