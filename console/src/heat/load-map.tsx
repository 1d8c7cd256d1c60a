import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import type { Broker } from '../../../placement/model/index.ts';
import { sum } from '../../../src/platform/sum.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { keyHasText } from '../../../src/views/key-search.ts';
import { LOADS, useBrokers, type Loads as Load } from '../brokers/reads.ts';
import { isWorker, nounsOf } from '../brokers/state.ts';
import { both, useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { USUAL_TOLERANCE } from '../plan/measures.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Badge, BrokerLink, Card, Command, Empty, ShardLink } from '../ui/parts.tsx';
import { Table } from '../ui/table.tsx';
import { compactText, compareNames, shortName } from '../ui/text.ts';
import { columnsOf, lookOf, type HeatRow } from './cells.ts';
import { HeatTable, Legend } from './heat-table.tsx';
import { NoResources } from './no-resources.tsx';
import { useRowWindow } from './window.ts';

/** Below this part of its bound, a broker is marked as idle. */
const IDLE_RATIO = 0.5;
/** An overloaded broker is at least this far above its fair share, even if a hot shard elsewhere raises its bound. */
const OVERLOADED_PART = 0.25;

/** The heat map of load, and the hottest shards. */
export function LoadMap({ search }: { readonly search: string }): JSX.Element {
  const query = both(useQuery(...LOADS), useBrokers());
  return (
    <Loaded query={query}>
      {([{ load }, { items }]) =>
        load?.busiest ? (
          <>
            {load.tooHot.map(({ shard, load: amount, share }) => (
              <p key={shard} class="notice warn">
                <ShardLink shard={shard} /> is too hot for any placement: it has a load of{' '}
                {compactText(amount)}, and a fair share is {compactText(share)}.
              </p>
            ))}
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
  const totals = useMemo(() => totalRows(load, !brokers.some(isWorker)), [load]);
  const rows = useMemo(() => streamRows(load, search), [load, search]);
  return (
    <Card
      title={`The busiest ${nounsOf(brokers.filter(({ id }) => id === busiest.broker)).one}, ${busiest.broker}, is at ${busiest.ratio.toFixed(2)} times its bound`}
      aside={
        <Legend
          texts={{
            over: `over ${tolerance} % above its bound`,
            under: 'below half of it',
            busy: 'deeper with more load in its row',
          }}
        />
      }
    >
      {rows.length === 0 ? (
        <NoResources search={search} />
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

/** @param hasOneUnit - services count load in units of their own, which cannot be added up. */
function totalRows({ brokers, tolerance }: Load, hasOneUnit: boolean): HeatRow[] {
  const row = (name: string, summary: string, textOf: (of: Load['brokers'][number]) => string): HeatRow => ({
    name,
    summary,
    href: href('shards'),
    cell: ({ id, index }) => {
      const { load, bound, ratio, overloaded } = brokers[index]!;
      const above = (ratio ?? 1) - 1;
      const isMarked = 100 * above > (tolerance ?? USUAL_TOLERANCE) || above < IDLE_RATIO - 1;
      return {
        text: textOf(brokers[index]!),
        look: overloaded
          ? lookOf(Math.max(above, OVERLOADED_PART), 1)
          : isMarked
            ? lookOf(above, 1)
            : 'level',
        description: `${id} has a load of ${compactText(load)}, and ${bound === null ? 'no share' : `a bound of ${compactText(bound)}`}`,
        href: href('shards', { leader: id }),
      };
    },
  });
  const total = hasOneUnit ? compactText(sum(brokers.map(({ load }) => load))) : '';
  return [
    row('All load', total, ({ load }) => compactText(load)),
    row('÷ bound', '', ({ ratio }) => ratio?.toFixed(2) ?? '–'),
  ];
}

/** The busiest resource comes first. Colours are relative to the busiest cell of the row. */
function streamRows({ resources }: Load, search: string): HeatRow[] {
  const streams = Object.entries(resources).map(([resource, byLeader]) => {
    const loads = new Map(Object.entries(byLeader));
    return { resource, loads, total: sum(loads.values()), most: Math.max(...loads.values()) };
  });
  return streams
    .filter(({ resource }) => keyHasText(resource, search))
    .sort((a, b) => b.total - a.total || compareNames(a.resource, b.resource))
    .map(({ resource, loads, total, most }) => ({
      name: shortName(resource),
      href: href(`resource/${resource}`),
      summary: compactText(total),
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
    <Card title="Hottest shards" aside={<a href={href('shards', { top: 'load' })}>More of them</a>}>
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
                {isTooHot(shard) && <Badge tone="warn">too hot</Badge>}
              </span>
            ),
          },
          { name: 'Leader', kind: 'name', cell: ({ leader }) => <BrokerLink id={leader} /> },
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
