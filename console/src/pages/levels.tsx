import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { ShareRole } from '../../../placement/layout/index.ts';
import { both, useQuery } from '../data/query.ts';
import { href, hrefWith, replaceSettings, type Route } from '../data/route.ts';
import { columnsOf, countRow } from '../heat/cells.ts';
import { COUNT_LEGEND, HeatTable, Legend, ROW_PX } from '../heat/heat-table.tsx';
import { Card, Choice, Command, Empty, Loaded, Page, Search } from '../ui/parts.tsx';
import { counted, numberText } from '../ui/text.ts';

/** Rows are read in pages that begin at a multiple of `PAGE_STEP`, and reach a screen above and below the view. */
const PAGE_ROWS = 160;
const PAGE_STEP = 40;
/** Rows that are drawn beyond each edge of the view. */
const MARGIN_ROWS = 4;

const MODES = { leaders: 'Leaders', copies: 'Copies' };

export function Levels({ query }: Route): JSX.Element {
  const by = query.get('by') === 'copies' ? 'copies' : 'leaders';
  const search = query.get('q') ?? '';
  const options = Object.entries(MODES).map(([mode, text]) => ({
    text,
    href: hrefWith({ by: mode }),
    isChosen: mode === by,
  }));
  return (
    <Page
      title="Levels"
      lead={`The ${by === 'leaders' ? 'shards that each broker leads' : 'copies that each broker has'}, for every stream, the worst first. A cell leads to its shards.`}
      aside={
        <>
          <Search label="Search streams" value={search} onSearch={(q) => replaceSettings({ q })} />
          <Choice label="What is counted" options={options} />
        </>
      }
    >
      <Counts key={by} role={by} search={search.trim()} />
    </Page>
  );
}

function Counts({ role, search }: { readonly role: ShareRole; readonly search: string }): JSX.Element {
  const [top, setTop] = useState(0);
  const offset = Math.max(0, Math.floor(top / PAGE_STEP) - 1) * PAGE_STEP;
  const shares = useQuery('placement.shares', { by: role, search, offset, limit: PAGE_ROWS });
  const brokers = useQuery('broker.list', {});
  const { data } = shares;
  const found = columnsOf(data?.brokers ?? [], brokers.data?.items ?? []);
  const columns = useMemo(() => found, [JSON.stringify(found)]);
  const how = { role, isLinked: true };
  const totals = useMemo(() => (data ? [countRow(data.total, { ...how, resource: null })] : []), [data]);
  const rows = useMemo(
    () => data?.items.map((row) => countRow(row, { ...how, resource: row.resource })),
    [data],
  );

  const loadedFrom = shares.params?.offset ?? 0;
  const first = Math.max(loadedFrom, top - MARGIN_ROWS);
  const end = top + Math.ceil(innerHeight / ROW_PX) + MARGIN_ROWS;
  const title = data ? summaryOf(data.outOfLevel, data.matches) : 'Streams';
  return (
    <Card title={title} aside={<Legend texts={COUNT_LEGEND} />}>
      <Loaded query={both(shares, brokers)}>
        {([{ matches }]) =>
          matches === 0 ? (
            <NoStreams search={search} />
          ) : (
            <HeatTable
              key={shares.params?.search}
              label={`Heat map of ${role}`}
              columns={columns}
              summaryName="To move"
              totals={totals}
              rows={rows?.slice(first - loadedFrom, Math.max(0, end - loadedFrom)) ?? []}
              window={{ first: Math.min(first, matches), count: matches }}
              onScroll={(px) => setTop(Math.floor(px / ROW_PX))}
            />
          )
        }
      </Loaded>
    </Card>
  );
}

function summaryOf(outOfLevel: number, streams: number): string {
  if (outOfLevel === 0) return `${counted(streams, 'stream')}${streams === 0 ? '' : ', all level'}`;
  return `${numberText(outOfLevel)} of ${counted(streams, 'stream')} out of level`;
}

export function NoStreams({ search = '' }: { readonly search?: string }): JSX.Element {
  return search === '' ? (
    <Empty title="No streams yet">
      <Command line="evenkeel resource create orders --shards 12" />
    </Empty>
  ) : (
    <Empty title={`No stream has “${search}” in its name`}>
      <a href={href('levels')}>Show all streams</a>
    </Empty>
  );
}
