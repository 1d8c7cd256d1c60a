import type { JSX } from 'preact';
import type { Assignment } from '../../../placement/model/index.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { useQuery } from '../data/query.ts';
import { href, hrefWith, type Route } from '../data/route.ts';
import { Badge, Card, Choice, Empty, Loaded, Page, ShardLink } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { compactText, counted, shortName } from '../ui/text.ts';

export const PAGE_ROWS = 100;

const COLUMNS: readonly Column<Assignment>[] = [
  { name: 'Shard', cell: ({ shard }) => <ShardLink shard={shard} /> },
  { name: 'Leader', cell: ({ leader }) => <strong>{leader}</strong> },
  { name: 'Followers', cell: (row) => <Followers row={row} /> },
  { name: 'State', cell: ({ state }) => (state === 'active' ? state : <Badge tone="warn">{state}</Badge>) },
  { name: 'Move', cell: (row) => moveText(row) },
  { name: 'Epoch', kind: 'number', cell: ({ epoch }) => epoch },
];

const MEASURES: readonly Column<Assignment>[] = [
  { name: 'Load', kind: 'number', cell: ({ load }) => (load === undefined ? '–' : compactText(load)) },
  {
    name: 'Size',
    kind: 'number',
    cell: ({ sizeBytes }) => (sizeBytes === undefined ? '–' : bytesText(sizeBytes)),
  },
];

/** The shards behind a cell of the heat map, or all of them. */
export function Shards({ query }: Route): JSX.Element {
  const { resource, leader, broker, after, unhealthy } = Object.fromEntries(query);
  const [name, kind = 'stream'] = resource?.split(':').reverse() ?? [];
  const list = useQuery('shard.list', {
    ...(name && { resource: name, kind: kind as 'stream' }),
    ...(leader && { leader }),
    ...(broker && { broker }),
    ...(after && { after }),
    unhealthy: unhealthy !== undefined,
    limit: PAGE_ROWS,
  });
  const filters = [
    resource && `of ${shortName(resource)}`,
    leader && `that ${leader} leads`,
    broker && `with a copy on ${broker}`,
  ]
    .filter(Boolean)
    .join(' ');
  const options = [
    { text: 'All', href: hrefWith({ unhealthy: null, after: null }), isChosen: unhealthy === undefined },
    {
      text: 'Unhealthy',
      href: hrefWith({ unhealthy: 'yes', after: null }),
      isChosen: unhealthy !== undefined,
    },
  ];
  return (
    <Page
      title="Shards"
      lead={filters === '' ? 'Who leads each shard, and who has its copies.' : `The shards ${filters}.`}
      aside={<Choice label="Which shards" options={options} />}
    >
      <Loaded query={list}>
        {({ items, next, problems }) => (
          <Card
            title={`${counted(items.length, 'shard')}${next === null && !after ? '' : ' on this page'}`}
            aside={
              <div class="row">
                {after && <a href={hrefWith({ after: null })}>First page</a>}
                {next !== null && <a href={hrefWith({ after: next })}>Next page</a>}
              </div>
            }
          >
            {items.length === 0 ? (
              <Empty title={unhealthy === undefined ? 'No such shards' : 'None of these shards is unhealthy'}>
                <a href={href('levels')}>See where the shards are</a>
              </Empty>
            ) : (
              <Table
                label="List of shards"
                rows={items}
                columns={[
                  ...COLUMNS,
                  ...(items.some(isMeasured) ? MEASURES : []),
                  ...(problems ? [problemColumn(problems)] : []),
                ]}
                keyOf={({ shard }) => shard}
                pageRows={PAGE_ROWS}
              />
            )}
          </Card>
        )}
      </Loaded>
    </Page>
  );
}

function isMeasured({ load, sizeBytes }: Assignment): boolean {
  return load !== undefined || sizeBytes !== undefined;
}

function problemColumn(problems: Readonly<Record<string, string>>): Column<Assignment> {
  return {
    name: 'Problem',
    cell: ({ shard }) => <Badge tone="bad">{problems[shard]?.replaceAll('_', ' ')}</Badge>,
  };
}

function Followers({ row: { leader, replicas, inSync } }: { readonly row: Assignment }): JSX.Element {
  return (
    <div class="row">
      {replicas
        .filter((id) => id !== leader)
        .map((id) =>
          inSync.includes(id) ? (
            <span key={id}>{id}</span>
          ) : (
            <Badge key={id} tone="warn">
              {id} out of sync
            </Badge>
          ),
        )}
    </div>
  );
}

function moveText({ move, aim, leader }: Assignment): string {
  if (move !== null) return `${move.role === 'leader' ? 'leadership' : 'copy'} to ${move.to}, ${move.step}`;
  if (aim === undefined) return '–';
  return `planned: ${aim.leader === leader ? `copies on ${aim.replicas.join(', ')}` : `leadership to ${aim.leader}`}`;
}
