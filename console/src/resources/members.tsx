import type { JSX } from 'preact';
import { identityColumns, shareColumn, speedColumns } from '../brokers/columns.tsx';
import { useBrokers, useLoads } from '../brokers/reads.ts';
import { isGone, servicesOf, troubledFirst, type BrokerItem } from '../brokers/state.ts';
import { both, useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Empty } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { compactText, counted } from '../ui/text.ts';
import { DeployCard } from './deploy.tsx';
import { ReleasesCard } from './releases.tsx';
import { keyOf, workersOf, type Resource } from './state.ts';

/** The workers of a service, or the brokers that have or should have shards of another resource. */
export function Members({ resource: row }: { readonly resource: Resource }): JSX.Element {
  const resource = keyOf(row);
  const noun = row.isService ? 'worker' : 'broker';
  const shares = both(
    useQuery('placement.shares', { resource }),
    useQuery('placement.shares', { by: 'copies', resource }),
  );
  const loads = new Map(Object.entries(useLoads()?.resources[resource] ?? {}));
  const load: Column<BrokerItem> = {
    name: 'Load',
    kind: 'number',
    sortBy: ({ id }) => loads.get(id) ?? 0,
    cell: ({ id }) => compactText(loads.get(id) ?? 0),
  };
  return (
    <Loaded query={both(useBrokers(), shares)}>
      {([{ items, nowMs }, [leaders, copies]]) => {
        const [[led], [held]] = [leaders.items, copies.items];
        // The resource has just been deleted, which the page says with its next read.
        if (led === undefined || held === undefined) return null;
        const holding = new Set(copies.brokers.filter((_, i) => held.counts[i] || held.ceilings[i]));
        const members = items
          .filter(
            (broker) => holding.has(broker.id) || (!isGone(broker) && servicesOf(broker).includes(resource)),
          )
          .sort(troubledFirst);
        const columns = [
          ...identityColumns(row.isService ? 'Worker' : 'Broker', members, nowMs),
          shareColumn(row.isService ? 'Shards' : 'Leaders', { ids: leaders.brokers, row: led }, (leader) => ({
            resource,
            leader,
          })),
          ...(row.replicationFactor > 1
            ? [shareColumn('Copies', { ids: copies.brokers, row: held }, (broker) => ({ resource, broker }))]
            : []),
          ...(loads.size > 0 ? [load] : []),
          ...speedColumns(members),
        ];
        const owned = new Map(leaders.brokers.map((id, i) => [id, led.counts[i] ?? 0]));
        return (
          <>
            <DeployCard
              resource={resource}
              workers={workersOf(resource, items)}
              nowMs={nowMs}
              owned={owned}
            />
            <ReleasesCard resource={resource} workers={workersOf(resource, items)} owned={owned} />
            <Card title={counted(members.length, noun)}>
              {members.length === 0 ? (
                <Empty title={`No ${noun} can take its shards`}>
                  <a href={href(row.isService ? 'guide/services' : 'guide/brokers')}>How to start one</a>
                </Empty>
              ) : (
                <Table
                  label={`List of ${noun}s`}
                  rows={members}
                  columns={columns}
                  keyOf={({ id }) => id}
                  pageRows={12}
                />
              )}
            </Card>
          </>
        );
      }}
    </Loaded>
  );
}
