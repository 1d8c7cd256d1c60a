import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { numberText } from './text.ts';

export interface Column<Row> {
  readonly name: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** `number` is aligned to the right, `text` wraps, and `rest` takes the width that is left. */
  readonly kind?: 'number' | 'text' | 'rest';
}

interface Props<Row> {
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  /** Keeps the focus with its row while rows come and go. */
  readonly keyOf?: (row: Row) => string | number;
  readonly pageRows?: number;
}

export function Table<Row>({ label, columns, rows, keyOf, pageRows = 50 }: Props<Row>): JSX.Element {
  const [shown, setShown] = useState(pageRows);
  return (
    <>
      <div class="scroll" role="group" aria-label={label} tabIndex={0}>
        <table class="list" aria-label={label}>
          <thead>
            <tr>
              {columns.map(({ name, kind }) => (
                <th key={name} scope="col" class={kind}>
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, shown).map((row, i) => (
              <tr key={keyOf?.(row) ?? i}>
                {columns.map(({ name, kind, cell }) => (
                  <td key={name} class={kind}>
                    {cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {rows.length > shown && (
        <footer class="row">
          <button type="button" onClick={() => setShown(shown + 4 * pageRows)}>
            Show more
          </button>
          <span class="muted">
            {numberText(shown)} of {numberText(rows.length)}
          </span>
        </footer>
      )}
    </>
  );
}
