import type { Change } from './types.ts';

/**
 * Whether a change only gives a row a new load or size. No other write changes those without raising the
 * generation.
 */
export function isOnlyMeasured(change: Change): boolean {
  if (change.kind !== 'assignment') return false;
  const { assignment: row, previous } = change;
  if (previous?.generation !== row.generation) return false;
  return previous.load !== row.load || previous.sizeBytes !== row.sizeBytes;
}
