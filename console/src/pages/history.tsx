import type { JSX } from 'preact';
import { both, useQuery } from '../data/query.ts';
import { href, hrefWith, type Route } from '../data/route.ts';
import { EventList } from '../history/event-list.tsx';
import { Lanes } from '../history/lanes.tsx';
import { timeLineOf } from '../history/time-line.ts';
import { Card, Choice, Empty, Loaded, Page } from '../ui/parts.tsx';
import { counted, shortName, timeText } from '../ui/text.ts';

export const PAGE_EVENTS = 500;
const SPANS = new Map([
  ['5 min', 300_000],
  ['1 hour', 3_600_000],
  ['1 day', 86_400_000],
]);

export function History({ query }: Route): JSX.Element {
  const { broker, shard, before, within = '' } = Object.fromEntries(query);
  const withinMs = SPANS.get(within);
  const history = useQuery('history.list', {
    ...(broker && { broker }),
    ...(shard && { shard }),
    ...(before && { before: Number(before) }),
    ...(withinMs && { withinMs }),
    limit: PAGE_EVENTS,
  });
  const elections = useQuery('history.list', { event: 'leader_elected', limit: PAGE_EVENTS });
  const options = [...SPANS.keys(), ''].map((span) => ({
    text: span || 'All',
    href: hrefWith({ within: span, before: null }),
    isChosen: span === within,
  }));
  const subject = broker ?? shard;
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
      aside={<Choice label="How far back" options={options} />}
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
              <Card title={counted(items.length, 'event')}>
                <EventList events={items} />
              </Card>
            </>
          )
        }
      </Loaded>
    </Page>
  );
}
