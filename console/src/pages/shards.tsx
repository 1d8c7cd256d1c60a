import type { JSX } from 'preact';
import { byFleet } from '../brokers/reads.ts';
import { useQuery } from '../data/query.ts';
import { href, hrefWith, replaceSettings, type Route } from '../data/route.ts';
import { Findings } from '../health/attention.tsx';
import { shardConcerns } from '../health/concerns.ts';
import { useChecks } from '../health/health.ts';
import { NoShards } from '../shards/no-shards.tsx';
import { ShardTable, shardsRead, type ShardFilter } from '../shards/shard-table.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Choice, Page, Search } from '../ui/parts.tsx';
import { counted, shortName } from '../ui/text.ts';

const PAGE_ROWS = 100;

const SELECTIONS: readonly { readonly text: string; readonly filter: ShardFilter; readonly none: string }[] =
  [
    { text: 'All', filter: {}, none: 'No such shards' },
    {
      text: 'Affected',
      filter: { affected: 'yes' },
      none: 'No client of these shards is affected',
    },
    { text: 'Unhealthy', filter: { unhealthy: 'yes' }, none: 'None of these shards is unhealthy' },
    { text: 'Busiest', filter: { top: 'load' }, none: 'None of these shards has a load' },
    { text: 'Largest', filter: { top: 'sizeBytes' }, none: 'None of these shards has a size' },
  ];

export const SHARDS_READS = [shardsRead({}, PAGE_ROWS), shardsRead({ unhealthy: 'yes' }, PAGE_ROWS)];

/** The shards behind a cell of the heat map, or all of them. */
export function Shards({ query }: Route): JSX.Element {
  const filter: ShardFilter = Object.fromEntries(query);
  const { resource, leader, broker, after, top, q = '' } = filter;
  const list = useQuery(...shardsRead(filter, PAGE_ROWS));
  const concerns = shardConcerns(useChecks());
  const which = [
    resource && `of ${shortName(resource)}`,
    leader && `that ${leader} ${byFleet('leads', 'owns')}`,
    broker && `with a copy on ${broker}`,
  ]
    .filter(Boolean)
    .join(' ');
  const chosen = SELECTIONS.findLast((one) =>
    Object.entries(one.filter).every(([name, value]) => query.get(name) === value),
  );
  const options = SELECTIONS.map((one) => ({
    text: one.text,
    href: hrefWith({ unhealthy: null, affected: null, top: null, after: null, ...one.filter }),
    isChosen: one === chosen,
  }));
  return (
    <Page
      title="Shards"
      lead={
        which === ''
          ? byFleet('Who leads each shard, and who has its copies.', 'Which worker owns each shard.')
          : `The shards ${which}.`
      }
      aside={
        <>
          <Search
            label="Filter shards"
            value={q}
            onSearch={(text) => replaceSettings({ q: text, after: null })}
          />
          <Choice label="Which shards" options={options} />
        </>
      }
    >
      <Loaded query={list}>
        {(found) => (
          <>
            {Boolean(found.unplaced) && (
              <p class="notice bad">
                {counted(found.unplaced ?? 0, 'shard of the cluster has', 'shards of the cluster have')} no
                place, and cannot be listed. <a href={href('plan')}>The plan says why.</a>
              </p>
            )}
            {found.items.length === 0 && <Findings findings={concerns} />}
            <Card
              title={`${counted(found.items.length, 'shard')}${found.next === null && !after ? '' : ' on this page'}`}
              aside={
                <div class="row">
                  {after && <a href={hrefWith({ after: null })}>First page</a>}
                  {found.next !== null && <a href={hrefWith({ after: found.next })}>Next page</a>}
                </div>
              }
            >
              {found.items.length === 0 ? (
                <NoShards
                  filter={filter}
                  none={chosen?.none ?? 'No such shards'}
                  hasUnplaced={Boolean(found.unplaced)}
                />
              ) : (
                <ShardTable list={found} pageRows={PAGE_ROWS} isWorstFirst={top === undefined} />
              )}
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}
