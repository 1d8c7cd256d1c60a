import type { Assignment } from '../../model/index.ts';

/**
 * Returns the size of each shard in bytes. A durable shard of unknown size gets the median of the known
 * sizes.
 */
export function estimateSizes(
  rows: readonly (Assignment | undefined)[],
  isDurable: (s: number) => boolean,
): Float64Array {
  const sizes = new Float64Array(rows.length);
  const unknown: number[] = [];
  const known: number[] = [];
  rows.forEach((row, s) => {
    if (row === undefined || !isDurable(s)) return;
    if (row.sizeBytes === undefined) unknown.push(s);
    else known.push((sizes[s] = row.sizeBytes));
  });
  const median = unknown.length === 0 ? 0 : (Float64Array.from(known).sort()[known.length >> 1] ?? 0);
  for (const s of unknown) sizes[s] = median;
  return sizes;
}
