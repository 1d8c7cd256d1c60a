import { readPage } from './pages.ts';

/** Returns the README's table of figures, with the links that a page in `docs/reference/` needs. */
export function figureTable(): string {
  const [table] = /^\| what \| evenkeel \| compared with \|\n(?:\|.*\n)+/m.exec(readPage('README.md'))!;
  return table.replaceAll('](bench/', '](../../bench/');
}
