import type { JSX } from 'preact';
import { BROKERS, byFleet, FLEET_REST_MS, useBrokers } from '../brokers/reads.ts';
import { labelTexts } from '../brokers/state.ts';
import { both, readOf, useQuery } from '../data/query.ts';
import { replaceSettings, type Route } from '../data/route.ts';
import { useChecks } from '../health/health.ts';
import { NoResources } from '../heat/no-resources.tsx';
import { RESOURCES } from '../resources/reads.ts';
import {
  isFound,
  keyOf,
  kindOf,
  resourceConcerns,
  resourceStateOf,
  type Resource,
  type ResourceState,
} from '../resources/state.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Badge, Card, Page, ResourceLink, Search, Sentence } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { compareNames, counted, HARM, numberText } from '../ui/text.ts';

const REPLICATION = readOf('placement.replication', { omitLeaders: true });
export const RESOURCES_READS = [RESOURCES, REPLICATION, BROKERS];

type Row = Resource & { readonly seen: ResourceState };

const COLUMNS: readonly Column<Row>[] = [
  {
    name: 'Resource',
    kind: 'text',
    sortBy: ({ name }) => name,
    cell: (row) => (
      <>
        <strong>
          <ResourceLink resource={keyOf(row)} />
        </strong>
        <small>
          <Sentence text={labelTexts(row.labels).join(' · ')} />
        </small>
      </>
    ),
  },
  { name: 'Kind', sortBy: kindOf, cell: kindOf },
  {
    name: 'State',
    sortBy: ({ seen }) => HARM[seen.tone],
    cell: ({ seen }) => <Badge tone={seen.tone}>{seen.text}</Badge>,
  },
  {
    name: 'Shards',
    kind: 'number',
    sortBy: ({ shards }) => shards,
    cell: ({ shards }) => numberText(shards),
  },
  {
    name: 'Copies of each',
    kind: 'number',
    sortBy: (row) => row.replicationFactor,
    cell: (row) => row.replicationFactor,
  },
];

export function Resources({ query }: Route): JSX.Element {
  const search = query.get('q') ?? '';
  const failing = useChecks().filter(({ ok }) => !ok);
  const named = useBrokers(FLEET_REST_MS).data?.items.filter(({ concerns }) => concerns) ?? [];
  return (
    <Page
      title="Resources"
      lead="The streams, caches and services. Those in trouble come first."
      aside={<Search label="Filter resources" value={search} onSearch={(q) => replaceSettings({ q })} />}
    >
      <Loaded query={both(useQuery(...RESOURCES), useQuery(...REPLICATION))}>
        {([{ items }, replication]) => {
          const states = new Map(replication.items.map((row) => [row.resource, row]));
          const rows = items
            .filter((row) => isFound(row, search))
            .map((row): Row => ({
              ...row,
              seen: resourceStateOf(
                states.get(keyOf(row)),
                failing.length === 0 ? [] : resourceConcerns(keyOf(row), failing, named),
              ),
            }))
            .sort((a, b) => HARM[b.seen.tone] - HARM[a.seen.tone] || compareNames(a.name, b.name));
          return (
            <Card title={counted(rows.length, 'resource')}>
              {rows.length === 0 ? (
                <NoResources search={search.trim()} />
              ) : (
                <Table
                  label="List of resources"
                  rows={rows}
                  columns={byFleet(COLUMNS, COLUMNS.slice(0, -1))}
                  keyOf={keyOf}
                  pageRows={100}
                />
              )}
            </Card>
          );
        }}
      </Loaded>
    </Page>
  );
}
