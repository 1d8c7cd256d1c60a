import type { JSX } from 'preact';
import type { AdminResult } from '../../../src/client/index.ts';
import { both, useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { columnsOf, countRow, isGone } from '../heat/cells.ts';
import { COUNT_LEGEND, HeatTable, Legend } from '../heat/heat-table.tsx';
import { NoStreams } from '../heat/no-streams.tsx';
import { Progress } from '../plan/progress.tsx';
import { Attention } from './attention.tsx';
import { Badge, Card, Figure, Loaded, Page } from '../ui/parts.tsx';
import { Table } from '../ui/table.tsx';
import { counted, numberText } from '../ui/text.ts';

export const WORST_STREAMS = 6;

type Shares = AdminResult<'placement.shares'>;
type Brokers = AdminResult<'broker.list'>;

export function Overview(): JSX.Element {
  const isFile = useStore(session).identity?.file !== null;
  const levels = both(useQuery('placement.shares', { limit: WORST_STREAMS }), useQuery('broker.list', {}));
  const status = useQuery('placement.status', {});
  return (
    <Page
      title="Overview"
      lead="A stream is level when every broker leads its share of that stream's shards."
    >
      {levels.data && (
        <Figures shares={levels.data[0]} brokers={levels.data[1]} moves={status.data?.movesInFlight} />
      )}
      <Attention status={status.data} />
      <Card title="Worst streams" aside={<a href={href('levels')}>All levels</a>}>
        <Loaded query={levels}>{([shares, brokers]) => <Worst shares={shares} brokers={brokers} />}</Loaded>
      </Card>
      <div class="halves">
        <Card title="Layout" aside={<a href={href('plan')}>The whole plan</a>}>
          <Loaded query={status}>{(data) => <Progress status={data} />}</Loaded>
        </Card>
        {!isFile && <Quorum />}
      </div>
    </Page>
  );
}

function Figures(props: {
  readonly shares: Shares;
  readonly brokers: Brokers;
  readonly moves: number | undefined;
}): JSX.Element {
  const { shares, brokers, moves } = props;
  const gone = brokers.items.filter(isGone).length;
  const zones = new Set(brokers.items.flatMap(({ zone }) => zone ?? [])).size;
  const sum = (counts: readonly number[]): number => counts.reduce((all, count) => all + count, 0);
  // The last copy in sync stays in its set when its broker is gone.
  const lacking = sum(brokers.items.map((broker) => (isGone(broker) ? broker.copies : broker.outOfSync)));
  return (
    <dl class="figures">
      <Figure
        label="Streams level"
        value={`${numberText(shares.matches - shares.outOfLevel)} of ${numberText(shares.matches)}`}
      >
        {shares.total.distance === 0 ? 'the totals are level' : 'the totals are not level'}
      </Figure>
      <Figure
        label="Brokers up"
        value={`${numberText(brokers.items.length - gone)} of ${numberText(brokers.items.length)}`}
      >
        {zones === 0 ? 'no zones' : `in ${counted(zones, 'zone')}`}
      </Figure>
      <Figure label="Shards placed" value={numberText(sum(shares.total.counts))}>
        {lacking === 0
          ? 'every copy is in sync'
          : `${counted(lacking, 'copy', 'copies')} down or out of sync`}
      </Figure>
      <Figure label="Moves" value={moves === undefined ? 'unknown' : numberText(moves)}>
        in flight
      </Figure>
    </dl>
  );
}

function Worst({ shares, brokers }: { readonly shares: Shares; readonly brokers: Brokers }): JSX.Element {
  if (shares.matches === 0) return <NoStreams />;
  const how = { role: 'leaders', isLinked: true } as const;
  return (
    <>
      <HeatTable
        label="Leaders of the worst streams"
        columns={columnsOf(shares.brokers, brokers.items)}
        summaryName="To move"
        totals={[countRow(shares.total, { ...how, resource: null })]}
        rows={shares.items.map((row) => countRow(row, { ...how, resource: row.resource }))}
      />
      <footer class="row apart">
        <Legend texts={COUNT_LEGEND} />
        <span class="muted">Each cell counts the shards that a broker leads.</span>
      </footer>
    </>
  );
}

function Quorum(): JSX.Element {
  const query = useQuery('cluster.status', {});
  return (
    <Card title="Quorum" aside={query.data && <span class="muted">Raft term {query.data.term}</span>}>
      <Loaded query={query}>
        {({ members }) => (
          <Table
            label="Nodes"
            rows={members}
            columns={[
              { name: 'Node', cell: ({ id }) => <strong>{id}</strong> },
              {
                name: 'Role',
                cell: ({ role, ready }) => (
                  <Badge
                    tone={
                      role === 'unreachable' ? 'bad' : !ready ? 'warn' : role === 'leader' ? 'good' : 'plain'
                    }
                  >
                    {ready || role === 'unreachable' ? role : `${role}, not ready`}
                  </Badge>
                ),
              },
              { name: 'Peer address', cell: ({ address }) => address },
              { name: 'Release', cell: ({ version }) => version ?? 'unknown' },
              {
                name: 'Applied',
                kind: 'number',
                cell: ({ appliedIndex }) => (appliedIndex === null ? 'unknown' : numberText(appliedIndex)),
              },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
