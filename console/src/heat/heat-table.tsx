import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { byFleet } from '../brokers/reads.ts';
import { href as hrefOf } from '../data/route.ts';
import type { Cell, Column, HeatRow } from './cells.ts';
import { abbreviate, labelsOf } from './labels.ts';

/** The style sheet takes the height of a row from here, because scrolling computes with it. */
export const ROW_PX = 28;
/** The brokers' labels stand upright if one is longer than this, and together they exceed `MAX_LINE_CHARS`. */
const MAX_FLAT_LABEL_CHARS = 6;
const MAX_LINE_CHARS = 52;
const LETTER_PX = 7;
const LABEL_GAP_PX = 8;
/** A name that may not fit is cut before this many last letters, since names often differ only there. */
const END_CHARS = 6;
const MAX_WHOLE_NAME_CHARS = 12;
/** The longest name of a row: on a phone, beside another map, and otherwise. */
const NAME_CHARS = { narrow: 15, half: 22, whole: 44 };
const NARROW_PX = 760;
const FEW_BROKERS = 8;
const DIGIT_PX = 8;
const ARROWS_PX = 26;
/** Only the columns near the view have cells. They change in steps of this many, and reach a step beyond each edge. */
const COLUMN_STEP = 2;

interface Props {
  readonly label: string;
  readonly columns: readonly Column[];
  readonly summaryName: string;
  readonly totals: readonly HeatRow[];
  readonly rows: readonly HeatRow[];
  /** For a part of a long table: how many rows come before `rows`, and how many there are in all. */
  readonly window?: { readonly first: number; readonly count: number };
  readonly onScroll?: (topPx: number) => void;
  /** Whether it shares its width with another map. */
  readonly isHalf?: boolean;
}

/** Resources by brokers. It is one stop for the Tab key; the arrow keys move between its cells. */
export function HeatTable({
  label,
  columns,
  summaryName,
  totals,
  rows,
  window,
  onScroll,
  isHalf = false,
}: Props): JSX.Element {
  const { first, count } = window ?? { first: 0, count: rows.length };
  // A new table is at the top, wherever the one before it was scrolled to.
  useLayoutEffect(() => onScroll?.(0), []);
  const labels = useMemo(() => labelsOf(columns.map(({ id }) => id)), [columns]);
  const widthPx = useMemo(() => Math.max(cellPx(columns, totals), labelPx(labels)), [labels, totals]);
  const [steps, setSteps] = useState(0);
  const left = Math.min(columns.length, Math.max(0, steps - 1) * COLUMN_STEP);
  const right = Math.min(columns.length, (steps + 1) * COLUMN_STEP + Math.ceil(innerWidth / widthPx));
  const heads = useMemo(
    () => <Heads columns={columns} labels={labels} summaryName={summaryName} />,
    [columns, summaryName],
  );
  const names = abbreviate(
    rows.map(({ name }) => name),
    NAME_CHARS[innerWidth <= NARROW_PX ? 'narrow' : isHalf ? 'half' : 'whole'],
  );
  const span = { columns, left, right };
  const frame = useRef<HTMLDivElement>(null);
  const [isCut, setCut] = useState(false);
  // A phone shows no scroll bar, and the map may happen to end between two columns.
  useLayoutEffect(() => {
    const element = frame.current!;
    const observer = new ResizeObserver(() =>
      setCut(element.scrollWidth - element.clientWidth > widthPx / 2),
    );
    observer.observe(element);
    return () => observer.disconnect();
  }, [columns.length, widthPx]);
  return (
    <>
      {isCut && (
        <p class="scroll-hint muted">
          Scroll sideways to see all {columns.length} {byFleet('brokers', 'workers')}.
        </p>
      )}
      <div
        ref={frame}
        class={`heat scroll ${window ? 'tall' : ''} ${columns.length <= FEW_BROKERS ? 'few' : ''}`}
        role="group"
        aria-label={label}
        tabIndex={0}
        style={{
          '--row': `${ROW_PX}px`,
          '--columns': columns.length,
          '--longest-name': `${LETTER_PX * Math.max(0, ...names.map(({ length }) => length))}px`,
          '--cell': `${widthPx}px`,
        }}
        onScroll={({ currentTarget: { scrollLeft, scrollTop } }) => {
          setSteps(Math.floor(scrollLeft / widthPx / COLUMN_STEP));
          onScroll?.(scrollTop);
        }}
        onKeyDown={moveFocus}
      >
        <table aria-label={label}>
          <colgroup>
            <col class="name" />
            <col class="summary" />
            <col span={Math.max(1, columns.length)} />
          </colgroup>
          <thead>
            {heads}
            {totals.map((row) => (
              <Row key={row.name} row={row} name={row.name} {...span} />
            ))}
          </thead>
          <tbody>
            <Gap rows={first} />
            {rows.map((row, i) => (
              <Row key={row.name} row={row} name={names[i]!} {...span} />
            ))}
            <Gap rows={count - first - rows.length} />
          </tbody>
        </table>
      </div>
    </>
  );
}

/** Returns the least width of a cell: the longest total must fit, with an arrow beside it. */
function cellPx(columns: readonly Column[], totals: readonly HeatRow[]): number {
  const lengths = totals.flatMap((row) => columns.map((column) => row.cell(column).text.length));
  return ARROWS_PX + DIGIT_PX * Math.max(2, ...lengths);
}

/** Returns the width that the longest label needs, or 0 if the labels stand upright. */
function labelPx(labels: readonly string[]): number {
  const chars = Math.max(1, ...labels.map(({ length }) => length));
  const isUpright = chars > MAX_FLAT_LABEL_CHARS && chars * labels.length > MAX_LINE_CHARS;
  return isUpright ? 0 : chars * LETTER_PX + LABEL_GAP_PX;
}

type HeadsProps = Pick<Props, 'columns' | 'summaryName'> & { readonly labels: readonly string[] };

function Heads({ columns, labels, summaryName }: HeadsProps): JSX.Element {
  const isUpright = labelPx(labels) === 0;
  return (
    <>
      {columns.some(({ zone }) => zone !== null) && <Zones columns={columns} />}
      <tr>
        <th scope="col" class="name">
          Resource
        </th>
        <th scope="col" class="summary">
          {summaryName}
        </th>
        {columns.map(({ id, mode }, i) => {
          const title = mode === null ? id : `${id}: ${mode}`;
          return (
            <th key={id} scope="col" title={title} aria-label={title}>
              <a href={hrefOf(`broker/${id}`)} tabIndex={-1} class={isUpright ? 'upright' : ''}>
                {labels[i]}
              </a>
              {mode !== null && <small>{mode}</small>}
            </th>
          );
        })}
      </tr>
    </>
  );
}

function Zones({ columns }: Pick<Props, 'columns'>): JSX.Element {
  const sizes = new Map<string | null, number>();
  for (const { zone } of columns) sizes.set(zone, (sizes.get(zone) ?? 0) + 1);
  return (
    <tr class="zones">
      <td class="name" />
      <td />
      {[...sizes].map(([zone, size]) => {
        const title = zone === null ? 'no zone' : `zone ${zone}`;
        return (
          <th key={zone} scope="colgroup" colSpan={size} title={title} aria-label={title}>
            <div>
              <span class="zone">
                <Name text={title} />
              </span>
            </div>
          </th>
        );
      })}
    </tr>
  );
}

interface RowProps {
  readonly row: HeatRow;
  /** As it is shown. */
  readonly name: string;
  readonly columns: readonly Column[];
  /** The first column that gets a cell, and the one after the last. */
  readonly left: number;
  readonly right: number;
}

function Row({ row, name, columns, left, right }: RowProps): JSX.Element {
  // A row that stays in view while the table scrolls is not rendered again.
  return useMemo(
    () => (
      <tr class="cells">
        <th scope="row" class="name" aria-label={row.name}>
          <Content text={name} description={row.name} href={row.href} />
        </th>
        <td class="summary">{row.summary}</td>
        {left > 0 && <td colSpan={left} />}
        {columns.slice(left, right).map((column) => {
          const { look, ...content } = row.cell(column);
          return (
            <td key={column.id} class={look}>
              <Content {...content} />
            </td>
          );
        })}
      </tr>
    ),
    [row, name, columns, left, right],
  );
}

/** Shows a name, without its middle if there is too little room. */
function Name({ text }: { readonly text: string }): JSX.Element {
  if (text.length <= MAX_WHOLE_NAME_CHARS) return <>{text}</>;
  return (
    <span class="cut">
      <span>{text.slice(0, -END_CHARS)}</span>
      <span>{text.slice(-END_CHARS)}</span>
    </span>
  );
}

type ContentProps = Pick<Cell, 'description' | 'href'> & { readonly text: ComponentChildren };

function Content({ text, description, href }: ContentProps): JSX.Element {
  if (href === undefined) return <span title={description}>{text}</span>;
  return (
    <a href={href} tabIndex={-1} title={description}>
      {text}
    </a>
  );
}

function Gap({ rows }: { readonly rows: number }): JSX.Element | null {
  return rows > 0 ? <tr aria-hidden="true" style={{ height: `${rows * ROW_PX}px` }} /> : null;
}

const STEPS: Readonly<Record<string, readonly [rows: number, cells: number]>> = {
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
};

function moveFocus(event: KeyboardEvent & { readonly currentTarget: HTMLElement }): void {
  const step = STEPS[event.key];
  if (step === undefined || event.altKey) return;
  const links = [...event.currentTarget.querySelectorAll('tr.cells')].map((row) => [
    ...row.querySelectorAll<HTMLElement>('a[href]'),
  ]);
  const focused = event.target as HTMLElement;
  const r = links.findIndex((row) => row.includes(focused));
  const next = r < 0 ? links[0]?.[0] : links[r + step[0]]?.[(links[r]?.indexOf(focused) ?? 0) + step[1]];
  if (next === undefined) return;
  event.preventDefault();
  next.focus({ preventScroll: true });
  next.scrollIntoView({ block: 'nearest', inline: 'nearest' });
}

export function Legend({ texts }: { readonly texts: Readonly<Record<string, string>> }): JSX.Element {
  return (
    <ul class="legend">
      {Object.entries(texts).map(([look, text]) => (
        <li key={look}>
          <span class={`swatch depth-2 ${look}`} />
          {text}
        </li>
      ))}
    </ul>
  );
}

export const countLegend = (): Record<string, string> => ({
  under: 'below its floor',
  level: 'at its share',
  over: 'above its ceiling',
  lost: byFleet('its leader is gone', 'its owner is gone'),
});
