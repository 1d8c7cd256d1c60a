import type { JSX } from 'preact';
import type { ShareRole, ShareRow } from '../../../placement/layout/index.ts';
import type { Broker } from '../../../placement/model/index.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { byFleet } from '../brokers/reads.ts';
import { columnsOf, countRow, lookOf, type HeatRow } from '../heat/cells.ts';
import { countLegend, HeatTable, Legend } from '../heat/heat-table.tsx';
import { compactText, counted } from '../ui/text.ts';
import type { Measure } from './measures.ts';

/** The most streams in a comparison. */
export const COMPARED_STREAMS = 8;

/** A cluster at one time. The lists of the rows are in the order of `brokers`. */
export interface Side {
  readonly brokers: readonly Broker[];
  readonly leaders: ShareRow;
  readonly copies: ShareRow;
  /** The leaderships of the streams that are compared. */
  readonly streams: readonly (ShareRow & { readonly resource: string })[];
  /** The load of the shards that each broker leads, if any shard has one. */
  readonly load?: Measure | undefined;
  /** The bytes of each broker's copies, if any shard has a size. */
  readonly size?: Measure | undefined;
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
      <div
        class="comparison"
        style={{ '--brokers': after.brokers.length, '--column': after.size || after.load ? '84px' : '50px' }}
      >
        <Half title="Now" side={before} isLinked />
        <Half title="After" side={after} isLinked={false} />
      </div>
      <footer class="row apart">
        <Legend texts={countLegend()} />
        <span class="muted">
          Resources show the shards that each {byFleet('broker leads', 'worker owns')}.
          {more > 0 && ` Not shown: ${counted(more, 'more resource')} with moves.`}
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
        isHalf
        columns={columnsOf(
          ids,
          side.brokers.map((broker, b) => ({ ...broker, copies: side.copies.counts[b] })),
        )}
        summaryName="To move"
        totals={[
          ...byFleet<ShareRole[]>(['leaders', 'copies'], ['leaders']).map((role) =>
            countRow(side[role], { role, resource: null, isLinked }),
          ),
          ...(side.load ? [measureRow('Load', side.load, compactText)] : []),
          ...(side.size ? [measureRow('Size', side.size, bytesText)] : []),
        ]}
        rows={side.streams.map((row) => countRow(row, { role: 'leaders', resource: row.resource, isLinked }))}
      />
    </div>
  );
}

function measureRow(
  name: string,
  { amounts, bounds, tolerance }: Measure,
  format: (amount: number) => string,
): HeatRow {
  return {
    name,
    summary: '',
    cell: ({ id, index, isGone }) => {
      const text = format(amounts[index] ?? 0);
      const bound = bounds[index] ?? 0;
      if (isGone || bound === 0)
        return { text, look: isGone ? 'gone' : 'zero', description: `${id} has ${text}` };
      const above = (amounts[index] ?? 0) / bound - 1;
      const look = 100 * Math.abs(above) > tolerance ? lookOf(above, 1) : 'level';
      return { text, look, description: `${id} has ${text}, and its share is ${format(bound)}` };
    },
  };
}
