import type { JSX } from 'preact';
import type { ShareRow } from '../../../placement/layout/index.ts';
import type { Broker } from '../../../placement/model/index.ts';
import { columnsOf, countRow } from '../heat/cells.ts';
import { COUNT_LEGEND, HeatTable, Legend } from '../heat/heat-table.tsx';
import { counted } from '../ui/text.ts';

/** The most streams in a comparison. */
export const COMPARED_STREAMS = 8;

/** A cluster at one time. The lists of the rows are in the order of `brokers`. */
export interface Side {
  readonly brokers: readonly Broker[];
  readonly leaders: ShareRow;
  readonly copies: ShareRow;
  /** The leaderships of the streams that are compared. */
  readonly streams: readonly (ShareRow & { readonly resource: string })[];
}

export interface Sides {
  readonly before: Side;
  readonly after: Side;
  /** How many streams have moves, but are not shown. */
  readonly more: number;
}

export function Comparison({ before, after, more }: Sides): JSX.Element {
  return (
    <>
      <div class="comparison" style={{ '--brokers': after.brokers.length }}>
        <Half title="Now" side={before} isLinked />
        <Half title="After" side={after} isLinked={false} />
      </div>
      <footer class="row apart">
        <Legend texts={COUNT_LEGEND} />
        <span class="muted">
          Streams show the shards that each broker leads.
          {more > 0 && ` Not shown: ${counted(more, 'more stream')} with moves.`}
        </span>
      </footer>
    </>
  );
}

function Half(props: {
  readonly title: string;
  readonly side: Side;
  readonly isLinked: boolean;
}): JSX.Element {
  const { title, side, isLinked } = props;
  const ids = side.brokers.map(({ id }) => id);
  return (
    <div>
      <h3>{title}</h3>
      <HeatTable
        label={title}
        columns={columnsOf(ids, side.brokers)}
        summaryName="To move"
        totals={(['leaders', 'copies'] as const).map((role) =>
          countRow(side[role], { role, resource: null, isLinked }),
        )}
        rows={side.streams.map((row) => countRow(row, { role: 'leaders', resource: row.resource, isLinked }))}
      />
    </div>
  );
}
