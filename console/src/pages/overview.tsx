import type { JSX } from 'preact';
import { useContext } from 'preact/hooks';
import type { AdminResult } from '../../../src/client/index.ts';
import { BROKERS, useBrokers, byFleet } from '../brokers/reads.ts';
import type { BrokerItem } from '../brokers/state.ts';
import { both, readOf, useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { Attention } from '../health/attention.tsx';
import { Figures } from '../health/figures.tsx';
import { Health } from '../health/health.ts';
import { columnsOf, countRow } from '../heat/cells.ts';
import { countLegend, HeatTable, Legend } from '../heat/heat-table.tsx';
import { NoResources } from '../heat/no-resources.tsx';
import { PLACEMENT_STATUS, Progress } from '../plan/progress.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Page } from '../ui/parts.tsx';
import { shortName } from '../ui/text.ts';
import { Quorum } from './nodes.tsx';

const WORST = readOf('placement.shares', { limit: 6 });
export const OVERVIEW_READS = [BROKERS, WORST, PLACEMENT_STATUS];

export function Overview(): JSX.Element {
  const isFile = useStore(session).identity?.file !== null;
  const health = useContext(Health);
  const levels = both(useQuery(...WORST), useBrokers());
  const status = useQuery(...PLACEMENT_STATUS);
  return (
    <Page title="Overview">
      <Loaded query={health}>{({ checks }) => <Attention checks={checks} />}</Loaded>
      {levels.data && health.data && (
        <Figures
          checks={health.data.checks}
          shares={levels.data[0]}
          brokers={levels.data[1].items}
          moves={status.data?.movesInFlight}
        />
      )}
      <Card title="Least balanced resources" aside={<a href={href('levels')}>See all</a>}>
        <Loaded query={levels}>{([shares, { items }]) => <Worst shares={shares} brokers={items} />}</Loaded>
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

export function LimitedOverview(): JSX.Element {
  const { scope = [] } = useStore(session).identity ?? {};
  return (
    <Page
      title="Overview"
      lead={
        <>
          Your credentials show only {scope.map(shortName).join(', ')}.{' '}
          <a href={href('resources')}>See your resources</a>
        </>
      }
    >
      <Loaded query={useContext(Health)}>{({ checks }) => <Attention checks={checks} />}</Loaded>
    </Page>
  );
}

function Worst(props: {
  readonly shares: AdminResult<'placement.shares'>;
  readonly brokers: readonly BrokerItem[];
}): JSX.Element {
  const { shares, brokers } = props;
  if (shares.matches === 0) return <NoResources />;
  const how = { role: 'leaders', isLinked: true } as const;
  const one = byFleet('broker leads', 'worker owns');
  return (
    <>
      <HeatTable
        label="Leaders of the least balanced resources"
        columns={columnsOf(shares.brokers, brokers)}
        summaryName="To move"
        totals={[countRow(shares.total, { ...how, resource: null })]}
        rows={shares.items.map((row) => countRow(row, { ...how, resource: row.resource }))}
      />
      <footer class="row apart">
        <Legend texts={countLegend()} />
        <span class="muted">
          Each cell counts the shards that a {one}. A resource is balanced when every {one} its share.
        </span>
      </footer>
    </>
  );
}
