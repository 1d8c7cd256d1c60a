import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useOrder } from './order.ts';
import { firstDirection, sortRows, type SortValue } from './sort.ts';
import { numberText } from './text.ts';

/** On a phone, a table with more columns shows each row as a block. */
const MAX_NARROW_COLUMNS = 3;

export interface Column<Row> {
  readonly name: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** `number` is aligned to the right, `text` wraps, `name` wraps if it is long, and `rest` takes the width that is left. */
  readonly kind?: 'number' | 'text' | 'name' | 'rest';
  /** Lets the reader sort by the column. */
  readonly sortBy?: (row: Row) => SortValue;
}

interface Props<Row> {
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  /** Keeps the focus with its row while rows come and go. */
  readonly keyOf?: (row: Row) => string | number;
  readonly pageRows?: number;
  /** Whether a phone shows each row as a block. Long sentences need that also in a table with few columns. */
  readonly isWide?: boolean;
}

/** A click on a heading sorts, a second one reverses, and a third brings back the order of `rows`. The address has the choice. */
export function Table<Row>({
  label,
  columns,
  rows,
  keyOf,
  pageRows = 50,
  isWide = columns.length > MAX_NARROW_COLUMNS,
}: Props<Row>): JSX.Element {
  const [shown, setShown] = useState(pageRows);
  const [order, setOrder] = useOrder(
    label,
    columns.map(({ name }) => name),
  );
  const valueOf = columns.find(({ name }) => name === order?.name)?.sortBy;
  const sorted = order && valueOf ? sortRows(rows, valueOf, order.direction) : rows;
  const turn = (name: string, sortBy: (row: Row) => SortValue): void => {
    const first = firstDirection(rows.map(sortBy));
    const reversed = first === 'ascending' ? 'descending' : 'ascending';
    if (order?.name !== name) setOrder({ name, direction: first });
    else setOrder(order.direction === first ? { name, direction: reversed } : null);
  };
  return (
    <>
      <div class="scroll" role="group" aria-label={label} tabIndex={0}>
        <table class={`list ${isWide ? 'wide' : ''}`} aria-label={label}>
          <thead>
            <tr>
              {columns.map(({ name, kind, sortBy }) => (
                <th
                  key={name}
                  scope="col"
                  class={kind}
                  aria-sort={order?.name === name ? order.direction : undefined}
                >
                  {sortBy ? (
                    <button type="button" onClick={() => turn(name, sortBy)}>
                      {name}
                    </button>
                  ) : (
                    name
                  )}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {sorted.slice(0, shown).map((row, i) => (
              <tr key={keyOf?.(row) ?? i}>
                {columns.map(({ name, kind, cell }) => (
                  <td key={name} class={kind} data-name={name}>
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
