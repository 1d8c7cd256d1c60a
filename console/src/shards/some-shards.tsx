import type { JSX } from 'preact';
import { useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Empty } from '../ui/parts.tsx';
import { ShardTable, shardsRead, type ShardFilter } from './shard-table.tsx';

const READ_ROWS = 200;
const SHOWN_ROWS = 12;

/** The first shards of a broker or a resource, with a link to all of them. */
export function SomeShards({
  title,
  filter,
}: {
  readonly title: string;
  readonly filter: ShardFilter;
}): JSX.Element {
  const query = useQuery(...shardsRead(filter, READ_ROWS));
  return (
    <Card
      title={query.data?.next ? `${title}: the first ${READ_ROWS}` : title}
      aside={
        <div class="row">
          <a href={href('shards', { ...filter, unhealthy: 'yes' })}>Unhealthy shards</a>
          <a href={href('shards', filter)}>All shards</a>
        </div>
      }
    >
      <Loaded query={query}>
        {(list) =>
          list.items.length === 0 ? (
            <Empty title="No shards" />
          ) : (
            <ShardTable list={list} pageRows={SHOWN_ROWS} isWorstFirst />
          )
        }
      </Loaded>
    </Card>
  );
}
