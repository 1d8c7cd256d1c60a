import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import type { Broker } from '../../../placement/model/index.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { both, useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { Badge, Card, Command, Empty, Loaded, ShardLink } from '../ui/parts.tsx';
import { Table } from '../ui/table.tsx';
import { compactText, compareNames, shortName } from '../ui/text.ts';
import { columnsOf, lookOf, type HeatRow } from './cells.ts';
import { HeatTable, Legend } from './heat-table.tsx';
import { NoStreams } from './no-streams.tsx';
import { useRowWindow } from './window.ts';

type Load = NonNullable<AdminResult<'placement.levels'>['load']>;

/** How far above its bound a broker is marked while the policy has no `loadTolerance`, in percent. */
const USUAL_TOLERANCE = 10;

/** The heat map of load, and the hottest shards. */
export function LoadMap({ search }: { readonly search: string }): JSX.Element {
  const query = both(useQuery('placement.levels', { by: 'load' }), useQuery('broker.list', {}));
  return (
    <Loaded query={query}>
      {([{ load }, { items }]) =>
        load?.busiest ? (
          <>
            <Brokers load={load} busiest={load.busiest} brokers={items} search={search} />
            <Hottest load={load} />
          </>
        ) : (
          <Card title="Load">
            <Empty title="No shard has a load">
              It appears once leaders have reported traffic for a while.
              <a href={href('guide/load')}>How to report load</a>
            </Empty>
          </Card>
        )
      }
    </Loaded>
  );
}

interface Props {
  readonly load: Load;
  readonly busiest: NonNullable<Load['busiest']>;
  readonly brokers: readonly Broker[];
  readonly search: string;
}

function Brokers({ load, busiest, brokers, search }: Props): JSX.Element {
  const { first, end, onScroll } = useRowWindow();
  const tolerance = load.tolerance ?? USUAL_TOLERANCE;
  const ids = load.brokers.map(({ broker }) => broker);
  const columns = useMemo(() => columnsOf(ids, brokers), [load]);
  const totals = useMemo(() => totalRows(load, tolerance), [load]);
  const rows = useMemo(() => streamRows(load, search), [load, search]);
  return (
    <Card
      title={`The busiest broker, ${busiest.broker}, is at ${busiest.ratio.toFixed(2)} times its bound`}
      aside={
        <Legend texts={{ over: `over ${tolerance} % above its bound`, busy: 'deeper with more load' }} />
      }
    >
      {rows.length === 0 ? (
        <NoStreams search={search} />
      ) : (
        <HeatTable
          label="Heat map of load"
          columns={columns}
          summaryName="Load"
          totals={totals}
          rows={rows.slice(first, end)}
          window={{ first: Math.min(first, rows.length), count: rows.length }}
          onScroll={onScroll}
        />
      )}
      {load.tolerance === null && (
        <footer class="row">
          <span class="muted">Load moves nothing until the policy has a tolerance:</span>
          <Command line={`evenkeel placement policy loadTolerance=${USUAL_TOLERANCE}`} />
        </footer>
      )}
    </Card>
  );
}

function totalRows({ brokers }: Load, tolerance: number): HeatRow[] {
  const row = (name: string, summary: string, textOf: (of: Load['brokers'][number]) => string): HeatRow => ({
    name,
    summary,
    href: href('shards'),
    cell: ({ id, index }) => {
      const { load, bound, ratio } = brokers[index]!;
      const above = (ratio ?? 0) - 1;
      return {
        text: textOf(brokers[index]!),
        look: 100 * above > tolerance ? lookOf(above, 1) : 'level',
        description: `${id} has a load of ${compactText(load)}, and ${bound === null ? 'no share' : `a bound of ${compactText(bound)}`}`,
        href: href('shards', { leader: id }),
      };
    },
  });
  const sum = brokers.reduce((all, { load }) => all + load, 0);
  return [
    row('All load', compactText(sum), ({ load }) => compactText(load)),
    row('÷ bound', '', ({ ratio }) => ratio?.toFixed(2) ?? '–'),
  ];
}

/** The busiest stream comes first. Colours are relative to the busiest cell of the cluster. */
function streamRows({ resources }: Load, search: string): HeatRow[] {
  const streams = Object.entries(resources).map(([resource, byLeader]) => {
    const loads = new Map(Object.entries(byLeader));
    return { resource, loads, sum: [...loads.values()].reduce((all, load) => all + load, 0) };
  });
  const most = streams.reduce((all, { loads }) => Math.max(all, ...loads.values()), 0);
  return streams
    .filter(({ resource }) => resource.toLowerCase().includes(search.toLowerCase()))
    .sort((a, b) => b.sum - a.sum || compareNames(a.resource, b.resource))
    .map(({ resource, loads, sum }) => ({
      name: shortName(resource),
      href: href('shards', { resource }),
      summary: compactText(sum),
      cell: ({ id }) => {
        const load = loads.get(id) ?? 0;
        return {
          text: compactText(load),
          look: load === 0 ? 'zero' : `busy depth-${Math.ceil((3 * load) / most)}`,
          description: `the shards that ${id} leads have a load of ${compactText(load)}`,
          href: href('shards', { resource, leader: id }),
        };
      },
    }));
}

function Hottest({ load: { hottest, tooHot } }: Pick<Props, 'load'>): JSX.Element {
  const isTooHot = (shard: string): boolean => tooHot.some((row) => row.shard === shard);
  return (
    <Card title="Hottest shards">
      <Table
        label="List of the hottest shards"
        rows={hottest}
        keyOf={({ shard }) => shard}
        columns={[
          {
            name: 'Shard',
            cell: ({ shard }) => (
              <span class="row">
                <ShardLink shard={shard} />
                {isTooHot(shard) && <Badge tone="warn">too hot for any broker</Badge>}
              </span>
            ),
          },
          { name: 'Leader', cell: ({ leader }) => leader },
          { name: 'Load', kind: 'number', cell: ({ load }) => compactText(load) },
          {
            name: 'Size',
            kind: 'number',
            cell: ({ sizeBytes }) => (sizeBytes === null ? 'unknown' : bytesText(sizeBytes)),
          },
        ]}
      />
    </Card>
  );
}
