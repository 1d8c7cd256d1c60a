import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import type { ShareRole } from '../../../placement/layout/index.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { useBrokers } from '../brokers/reads.ts';
import { both, readOf, useQuery, type Read } from '../data/query.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Card } from '../ui/parts.tsx';
import { counted, numberText } from '../ui/text.ts';
import { columnsOf, countRow, lostText } from './cells.ts';
import { countLegend, HeatTable, Legend } from './heat-table.tsx';
import { NoResources } from './no-resources.tsx';
import { useRowWindow } from './window.ts';

/** Rows are read in pages that begin at a multiple of `PAGE_STEP`, and reach a screen above and below the view. */
const PAGE_ROWS = 160;
const PAGE_STEP = 40;

export function countsRead(role: ShareRole, search = '', offset = 0): Read<'placement.shares'> {
  return readOf('placement.shares', { by: role, ...(search !== '' && { search }), offset, limit: PAGE_ROWS });
}

interface Props {
  readonly role: ShareRole;
  readonly search: string;
}

/** The heat map of leaderships or copies. It reads only the rows near the view. */
export function CountMap({ role, search }: Props): JSX.Element {
  const view = useRowWindow();
  const offset = Math.max(0, Math.floor(view.first / PAGE_STEP) - 1) * PAGE_STEP;
  const shares = useQuery(...countsRead(role, search, offset));
  const brokers = useBrokers();
  const { data } = shares;
  const columns = useMemo(
    () => columnsOf(data?.brokers ?? [], brokers.data?.items ?? []),
    [data, brokers.data],
  );
  const how = { role, isLinked: true };
  const totals = useMemo(() => (data ? [countRow(data.total, { ...how, resource: null })] : []), [data]);
  const rows = useMemo(
    () => data?.items.map((row) => countRow(row, { ...how, resource: row.resource })),
    [data],
  );
  const loadedFrom = shares.params?.offset ?? 0;
  const first = Math.max(loadedFrom, view.first);
  return (
    <Card
      title={data ? summaryOf(data, lostText(data, brokers.data?.items ?? [], role)) : 'Resources'}
      aside={<Legend texts={countLegend()} />}
    >
      <Loaded query={both(shares, brokers)}>
        {([{ matches }]) =>
          matches === 0 ? (
            <NoResources search={search} />
          ) : (
            <HeatTable
              label={`Heat map of ${role}`}
              columns={columns}
              summaryName="To move"
              totals={totals}
              rows={rows?.slice(first - loadedFrom, Math.max(0, view.end - loadedFrom)) ?? []}
              window={{ first: Math.min(first, matches), count: matches }}
              onScroll={view.onScroll}
            />
          )
        }
      </Loaded>
    </Card>
  );
}

function summaryOf(
  { outOfLevel, matches }: AdminResult<'placement.shares'>,
  lost: string | undefined,
): string {
  const all = counted(matches, 'resource');
  if (outOfLevel > 0) return `${numberText(outOfLevel)} of ${all} unbalanced${lost ? `, and ${lost}` : ''}`;
  return matches === 0 ? all : `${all}${lost ? `: ${lost}` : ', all balanced'}`;
}
