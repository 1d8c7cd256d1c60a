import { compareNames } from './text.ts';

export type SortValue = string | number | null | undefined;
export type Direction = 'ascending' | 'descending';

/** Names begin with A, and numbers with the largest. */
export function firstDirection(values: readonly SortValue[]): Direction {
  return values.some((value) => typeof value === 'number') ? 'descending' : 'ascending';
}

/** Equal rows keep their order, and rows without a value come last in both directions. */
export function sortRows<Row>(
  rows: readonly Row[],
  valueOf: (row: Row) => SortValue,
  direction: Direction,
): Row[] {
  const sign = direction === 'ascending' ? 1 : -1;
  const compare = (a: string | number | null, b: string | number | null): number => {
    if (a === null || b === null) return Number(a === null) - Number(b === null);
    return (
      sign * (typeof a === 'number' && typeof b === 'number' ? a - b : compareNames(String(a), String(b)))
    );
  };
  return rows
    .map((row) => ({ row, value: valueOf(row) ?? null }))
    .sort((a, b) => compare(a.value, b.value))
    .map(({ row }) => row);
}
