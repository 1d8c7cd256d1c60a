import type { JSX } from 'preact';
import { identityColumns } from '../brokers/columns.tsx';
import { useBrokers } from '../brokers/reads.ts';
import { nounsOf } from '../brokers/state.ts';
import { both, useQuery } from '../data/query.ts';
import type { Route } from '../data/route.ts';
import { RESOURCES } from '../resources/reads.ts';
import { keyOf, kindOf } from '../resources/state.ts';
import { find, findsNodes, type Found } from '../search/find.ts';
import { KeyOwner } from '../search/key-owner.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Empty, Page, ResourceLink, ShardLink } from '../ui/parts.tsx';
import { Table } from '../ui/table.tsx';
import { capitalized, counted, shortName } from '../ui/text.ts';
import { CLUSTER_STATUS, Quorum } from './nodes.tsx';

const PAGE_ROWS = 20;

export function SearchResults({ query }: Route): JSX.Element {
  const text = query.get('q') ?? '';
  const hasNodes = findsNodes(text, useQuery(...CLUSTER_STATUS).data?.members);
  return (
    <Page
      title="Search"
      lead={
        <>
          Type a part of a name, a shard such as <code>orders/3</code>, or a resource and a key such as{' '}
          <code>orders user-42</code>.
        </>
      }
    >
      {hasNodes && <Quorum />}
      <Loaded query={both(useBrokers(), useQuery(...RESOURCES))}>
        {([brokers, resources]) => (
          <Results
            found={find(text, brokers.items, resources.items)}
            nowMs={brokers.nowMs}
            hasNodes={hasNodes}
          />
        )}
      </Loaded>
    </Page>
  );
}

function Results({
  found,
  nowMs,
  hasNodes,
}: {
  readonly found: Found;
  readonly nowMs: number | null;
  readonly hasNodes: boolean;
}): JSX.Element {
  const { brokers, resources, shards, tooSmall, keys } = found;
  if (!hasNodes && [brokers, resources, shards, keys].every(({ length }) => length === 0))
    return (
      <Empty title="Nothing matches">
        {tooSmall.length === 0
          ? 'To find the owner of a key, put the name of its resource first.'
          : tooSmall
              .map(
                (row) =>
                  `${shortName(keyOf(row))} has only the shards 0 to ${row.shards - 1}. To look up a key that is a number, type a space in place of the slash.`,
              )
              .join(' ')}
      </Empty>
    );
  const { one, many } = nounsOf(brokers);
  return (
    <>
      {keys.length > 0 && (
        <Card title="The owner of the key">
          <ul class="body notes">
            {keys.map(({ resource, key }) => (
              <li key={`${resource} ${key}`}>
                The key <code>{key}</code> of <ResourceLink resource={resource} /> is{' '}
                <KeyOwner resource={resource} text={key} />
              </li>
            ))}
          </ul>
        </Card>
      )}
      {shards.length > 0 && (
        <Card title={counted(shards.length, 'shard')}>
          <ul class="body notes">
            {shards.map((shard) => (
              <li key={shard}>
                <ShardLink shard={shard} />
              </li>
            ))}
          </ul>
        </Card>
      )}
      {resources.length > 0 && (
        <Card title={counted(resources.length, 'resource')}>
          <Table
            label="List of resources"
            rows={resources}
            pageRows={PAGE_ROWS}
            columns={[
              { name: 'Resource', kind: 'text', cell: (row) => <ResourceLink resource={keyOf(row)} /> },
              { name: 'Kind', cell: kindOf },
              { name: 'Shards', kind: 'number', cell: (row) => row.shards },
            ]}
          />
        </Card>
      )}
      {brokers.length > 0 && (
        <Card title={counted(brokers.length, one)}>
          <Table
            label={`List of ${many}`}
            rows={brokers}
            pageRows={PAGE_ROWS}
            columns={identityColumns(capitalized(one), brokers, nowMs)}
          />
        </Card>
      )}
    </>
  );
}
