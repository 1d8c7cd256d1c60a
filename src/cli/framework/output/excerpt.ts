// Keeps tables readable in a large cluster. `-o wide` and `-o json` leave nothing out.
import { counted } from './output.ts';

/** The most brokers that get a column each. */
export const MOST_COLUMNS = 20;
/** A list of up to this many rows is shown whole, in its own order. */
export const MOST_ROWS = 50;
/** How many rows of a longer list are shown. */
const EXCERPT_ROWS = 20;

interface ExcerptOptions<Row> {
  /** What a row is, such as `broker`. */
  readonly noun: string;
  /** Puts the rows that matter most first. Without it, the rows are in that order already. */
  readonly order?: (a: Row, b: Row) => number;
  /** Whether every row is shown. */
  readonly wide: boolean;
  /** The output format that has every row; `wide` by default. */
  readonly whole?: 'wide' | 'json';
}

/** Returns the rows to show, and a line about the others if there are any. */
export function excerpt<Row>(
  all: readonly Row[],
  { noun, order, wide, whole = 'wide' }: ExcerptOptions<Row>,
): { rows: readonly Row[]; rest: string[] } {
  if (all.length <= MOST_ROWS) return { rows: all, rest: [] };
  const rows = order === undefined ? all : all.toSorted(order);
  if (wide) return { rows, rest: [] };
  const rest = `${counted(all.length - EXCERPT_ROWS, `more ${noun}`)} are left out; -o ${whole} shows all`;
  return { rows: rows.slice(0, EXCERPT_ROWS), rest: [rest] };
}

/** Returns `a, b and 7 more` if there are more than `most` words. */
export function firstOf(words: readonly string[], most: number, separator = ', '): string {
  return (
    words.slice(0, most).join(separator) + (words.length > most ? ` and ${words.length - most} more` : '')
  );
}
