import type { JSX } from 'preact';
import { both, readOf, useQuery, type Read } from '../data/query.ts';
import { href, hrefWith, replaceSettings, type Route } from '../data/route.ts';
import { EventList, type HistoryEvent } from '../history/event-list.tsx';
import { Lanes } from '../history/lanes.tsx';
import { timeLineOf } from '../history/time-line.ts';
import { Card, Choice, Empty, Loaded, Page, Search } from '../ui/parts.tsx';
import { counted, hasText, shortName, timeText, words } from '../ui/text.ts';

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
}: Partial<Record<string, string>>): Read<'history.list'> {
  const withinMs = SPANS.get(within);
  return readOf('history.list', {
    ...(broker && { broker }),
    ...(shard && { shard }),
    ...(resource && { resource }),
    ...(before && { before: Number(before) }),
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
          <Search label="Filter events" value={q} onSearch={(text) => replaceSettings({ q: text })} />
          <Choice label="How far back" options={options} />
        </>
      }
    >
      <Loaded query={both(history, elections)}>
        {([{ items, next, completeFrom }, elected]) =>
          items.length === 0 ? (
            <Empty title="Nothing has happened in this time">
              {within === '' ? 'Moves and events appear here as they happen.' : 'Choose a longer time above.'}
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
                <Lanes line={timeLineOf(items, elected)} />
              </Card>
              <Matching events={items} search={q} />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function Matching({
  events,
  search,
}: {
  readonly events: readonly HistoryEvent[];
  readonly search: string;
}): JSX.Element {
  const found = events.filter(({ event, resource, shards, brokers, detail, because, by }) => {
    const subjects = [resource ?? '', ...shards.map((number) => `${resource}/${number}`), ...brokers];
    return hasText([words(event), ...subjects, detail, because ?? '', by ?? ''], search);
  });
  const all = counted(events.length, 'event');
  return (
    <Card title={found.length === events.length ? all : `${found.length} of ${all}`}>
      {found.length === 0 ? <Empty title="No event on this page matches" /> : <EventList events={found} />}
    </Card>
  );
}
