import type { Assignment } from '../../model/index.ts';

/** Returns by shard its size in bytes. A durable shard of unknown size counts as one of the median size. */
export function sizesOf(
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

/** A size class has one part in proportion to the size, and one that keeps small sizes apart beside a huge one. */
const CLASSES = { bySize: 192, byOrder: 63 };

/** The size classes are below this. */
export const SIZE_CLASSES = CLASSES.bySize + CLASSES.byOrder + 1;

/**
 * Returns by shard a small whole number that grows with its size, for the flows of cluster versions below 4. A shard
 * of unknown size counts as one of the median size. If no sizes differ, all classes are 0.
 */
export function sizeClassesOf(rows: readonly (Assignment | undefined)[]): Uint8Array {
  const classes = new Uint8Array(rows.length);
  const known: number[] = [];
  for (const row of rows) if (row?.sizeBytes !== undefined) known.push(row.sizeBytes);
  const sizes = Float64Array.from(known).sort();
  if (sizes[0] === sizes.at(-1)) return classes;
  const classOf = new Map<number, number>();
  sizes.forEach((size, i) => {
    const sum = (CLASSES.bySize * size) / sizes.at(-1)! + (CLASSES.byOrder * i) / (sizes.length - 1);
    if (size !== sizes[i - 1]) classOf.set(size, Math.round(sum));
  });
  const median = sizes[sizes.length >> 1]!;
  return classes.map((_, s) => (rows[s] === undefined ? 0 : classOf.get(rows[s].sizeBytes ?? median)!));
}
