import { Option } from 'commander';
import { printable } from '../../../command/names.ts';
import { paint, painted, type Tone } from './colour.ts';
import { yamlInPieces } from './yaml.ts';

export const FORMATS = ['table', 'wide', 'json', 'yaml', 'name'] as const;
export type Format = (typeof FORMATS)[number];

/** Returns the `-o` option for commands that work without a cluster. */
export function outputOption(...more: Format[]): Option {
  return new Option('-o, --output <format>', 'output format')
    .choices(['table', 'json', 'yaml', ...more])
    .default('table');
}

/** The result of a command, for programs and for people. */
export interface View {
  readonly data: object;
  /** The names that `-o name` prints, one per line. */
  readonly names?: readonly string[];
  /** Returns the text for people, without a newline at the end. */
  text(wide: boolean): string;
}

export function render(view: View, format: Format, colour = false): string {
  switch (format) {
    case 'json':
    case 'yaml':
      return serialize(view.data, format);
    case 'name':
      return (view.names ?? []).map((name) => `${printable(name)}\n`).join('');
    case 'table':
    case 'wide':
      return `${painted(printableLines(view.text(format === 'wide')), colour)}\n`;
  }
}

export function serialize(data: object, format: 'json' | 'yaml'): string {
  return format === 'yaml' ? [...yamlInPieces(data)].join('') : `${JSON.stringify(data, null, 2)}\n`;
}

export type Cell = string | number | boolean | null;

/** A column of a table. `wide` ones show only with `-o wide`. */
export interface Column<Row> {
  readonly name: string;
  readonly wide?: boolean;
  cell(row: Row): Cell;
  /** The colour of the cell on a terminal. */
  tone?(row: Row): Tone | null;
}

/** Formats a table. Each column is as wide as its longest cell, and numbers are right-aligned. */
export function table<Row>(columns: readonly Column<Row>[], rows: readonly Row[], wide = false): string {
  const shown = columns.filter((column) => wide || column.wide !== true);
  const grid = rows.map((row) => shown.map((column) => column.cell(row)));
  const widths = shown.map(({ name }, i) =>
    grid.reduce((width, cells) => Math.max(width, cellText(cells[i] ?? null).length), name.length),
  );
  const numeric = shown.map((_column, i) => grid.some((cells) => typeof cells[i] === 'number'));
  const line = (cells: readonly Cell[], row?: Row): string =>
    cells
      .map((cell, i) => {
        const text = cellText(cell);
        const gap = ' '.repeat((widths[i] ?? 0) - text.length);
        const marked = paint(row === undefined ? null : (shown[i]?.tone?.(row) ?? null), text);
        return numeric[i] === true ? gap + marked : marked + gap;
      })
      .join('  ')
      .trimEnd();
  return [line(shown.map(({ name }) => name)), ...grid.map((cells, i) => line(cells, rows[i]))].join('\n');
}

function cellText(cell: Cell): string {
  if (cell === null || cell === '') return '-';
  if (typeof cell === 'boolean') return cell ? 'yes' : 'no';
  return printable(String(cell));
}

/** Escapes control characters in each line, so that text cannot steer the terminal. */
export function printableLines(text: string): string {
  return text.split('\n').map(printable).join('\n');
}

const MAX_WORD_CHARS = 300;
const WORD_HEAD_CHARS = 80;

/** Shortens long words, so that a message stays readable if it repeats a huge argument. */
export function shortened(text: string): string {
  const long = new RegExp(`\\S{${MAX_WORD_CHARS + 1},}`, 'g');
  return text.replace(long, (word) => `${word.slice(0, WORD_HEAD_CHARS)}…`);
}

/** Returns `b1=4,b2=4`, in the order of the keys. */
export function pairsText(pairs: Readonly<Record<string, number | string>>): string {
  return Object.entries(pairs)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
}

/** Returns a resource's name for people: `orders` for a stream, `cache:kv` for a cache. */
export function resourceText(key: string): string {
  return key.startsWith('stream:') ? key.slice('stream:'.length) : key;
}

export { counted } from '../../../platform/text/counted.ts';

/** Quotes a word for a POSIX shell, if it needs that. */
export function shellWord(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
