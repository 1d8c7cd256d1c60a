import type { JSX } from 'preact';
import { hasOnlyWorkers } from '../brokers/reads.ts';
import { both, readOf, useQuery, type Read } from '../data/query.ts';
import { href, hrefWith, replaceSettings, type Route } from '../data/route.ts';
import { EventList } from '../history/event-list.tsx';
import { Lanes } from '../history/lanes.tsx';
import { timeLineOf } from '../history/time-line.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Choice, Empty, Page, Search } from '../ui/parts.tsx';
import { counted, shortName, timeText } from '../ui/text.ts';

const PAGE_EVENTS = 500;
const SPANS = new Map([
  ['5 min', 300_000],
  ['1 hour', 3_600_000],
  ['1 day', 86_400_000],
]);

function eventsRead({
  broker,
  shard,
  resource,
  before,
  within = '',
  q = '',
}: Partial<Record<string, string>>): Read<'history.list'> {
  const withinMs = SPANS.get(within);
  return readOf('history.list', {
    ...(broker && { broker }),
    ...(shard && { shard }),
    ...(resource && { resource }),
    ...(before && { before: Number(before) }),
    ...(q.trim() && { search: q.trim() }),
    ...(withinMs && { withinMs }),
    limit: PAGE_EVENTS,
  });
}

const ELECTIONS = readOf('history.list', { event: 'leader_elected', limit: PAGE_EVENTS });
export const HISTORY_READS = [eventsRead({}), ELECTIONS];

export function History({ query }: Route): JSX.Element {
  const settings = Object.fromEntries(query);
  const { broker, shard, resource, before, within = '', q = '' } = settings;
  const history = useQuery(...eventsRead(settings));
  const elections = useQuery(...ELECTIONS);
  const options = [...SPANS.keys(), ''].map((span) => ({
    text: span || 'All',
    href: hrefWith({ within: span, before: null }),
    isChosen: span === within,
  }));
  const subject = broker ?? shard ?? resource;
  return (
    <Page
      title="History"
      lead={
        subject === undefined ? (
          'What moved, when and why.'
        ) : (
          <>
            Only what concerns {shortName(subject)}. <a href={href('history')}>Show everything</a>
          </>
        )
      }
      aside={
        <>
          <Search
            label="Filter events"
            value={q}
            onSearch={(text) => replaceSettings({ q: text, before: null })}
          />
          <Choice label="How far back" options={options} />
        </>
      }
    >
      <Loaded query={both(history, elections)}>
        {([{ items, next, completeFrom }, elected]) =>
          items.length === 0 ? (
            <Empty title={q.trim() === '' ? 'Nothing has happened in this time' : 'No event matches'}>
              {within !== ''
                ? 'Choose a longer time above.'
                : q.trim() === ''
                  ? 'Moves and events appear here as they happen.'
                  : (subject ?? before) === undefined &&
                    'The filter has searched all events that the cluster keeps.'}
            </Empty>
          ) : (
            <>
              {completeFrom && (
                <p class="notice">Some events before {timeText(completeFrom.wallMs)} are no longer kept.</p>
              )}
              <Card
                title="Time line"
                aside={
                  <div class="row">
                    {next !== null && <a href={hrefWith({ before: String(next) })}>Earlier</a>}
                    {before && <a href={hrefWith({ before: null })}>Latest</a>}
                  </div>
                }
              >
                <Lanes line={timeLineOf(items, elected, hasOnlyWorkers())} />
              </Card>
              <Card
                title={`${counted(items.length, 'event')}${next === null && !before ? '' : ' on this page'}`}
              >
                <EventList events={items} />
              </Card>
            </>
          )
        }
      </Loaded>
    </Page>
  );
}
