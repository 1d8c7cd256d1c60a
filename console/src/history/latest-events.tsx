import type { JSX } from 'preact';
import { useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Empty } from '../ui/parts.tsx';
import { EventList } from './event-list.tsx';

/** One failover has an event for each resource and new leader. */
const LATEST_EVENTS = 100;
const SHOWN_EVENTS = 10;

export function LatestEvents({
  filter,
}: {
  readonly filter: { broker: string } | { resource: string };
}): JSX.Element {
  const query = useQuery('history.list', { ...filter, limit: LATEST_EVENTS });
  return (
    <Card title="Latest events" aside={<a href={href('history', filter)}>Its whole history</a>}>
      <Loaded query={query}>
        {({ items, next }) =>
          items.length === 0 ? (
            <Empty title="No events" />
          ) : (
            <>
              <EventList events={items} pageRows={SHOWN_EVENTS} />
              {next !== null && (
                <footer class="muted">
                  These are the latest {LATEST_EVENTS}. Its whole history has more.
                </footer>
              )}
            </>
          )
        }
      </Loaded>
    </Card>
  );
}
