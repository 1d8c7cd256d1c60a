import type { JSX } from 'preact';
import { useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Empty } from '../ui/parts.tsx';
import { EventList } from './event-list.tsx';

const LATEST_EVENTS = 10;

export function LatestEvents({
  filter,
}: {
  readonly filter: { broker: string } | { resource: string };
}): JSX.Element {
  const query = useQuery('history.list', { ...filter, limit: LATEST_EVENTS });
  return (
    <Card title="Latest events" aside={<a href={href('history', filter)}>Its whole history</a>}>
      <Loaded query={query}>
        {({ items }) => (items.length > 0 ? <EventList events={items} /> : <Empty title="No events" />)}
      </Loaded>
    </Card>
  );
}
