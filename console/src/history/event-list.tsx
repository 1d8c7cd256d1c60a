import type { JSX } from 'preact';
import type { AdminResult } from '../../../src/client/index.ts';
import { eventText, shardRanges } from '../../../src/views/history-names.ts';
import { hasOnlyWorkers } from '../brokers/reads.ts';
import { href } from '../data/route.ts';
import { BrokerLink, ResourceLink, Sentence, ShardLink } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { shortName, timeText } from '../ui/text.ts';

export type HistoryEvent = AdminResult<'history.list'>['items'][number];

const COLUMNS: readonly Column<HistoryEvent>[] = [
  {
    name: 'Time',
    sortBy: ({ id }) => id,
    cell: ({ wallMs }) => <span class="muted">{timeText(wallMs)}</span>,
  },
  {
    name: 'Event',
    sortBy: ({ event }) => event,
    cell: ({ event }) => <strong>{eventText(event, hasOnlyWorkers())}</strong>,
  },
  {
    name: 'Concerns',
    kind: 'name',
    sortBy: ({ resource, brokers }) => resource ?? brokers[0],
    cell: (row) => <Subject {...row} />,
  },
  {
    name: 'What and why',
    kind: 'text',
    cell: ({ detail, because }) => (
      <>
        <Sentence text={detail} />
        <small>
          <Sentence text={because ?? ''} />
        </small>
      </>
    ),
  },
  { name: 'By', sortBy: ({ by }) => by, cell: ({ by }) => by ?? <span class="muted">the cluster</span> },
];

/** @param props.events The oldest first, as the API has them. The list shows the newest first. */
export function EventList({
  events,
  pageRows = 25,
}: {
  readonly events: readonly HistoryEvent[];
  readonly pageRows?: number;
}): JSX.Element {
  return (
    <Table
      label="List of events"
      rows={events.toReversed()}
      columns={COLUMNS}
      keyOf={({ id }) => id}
      pageRows={pageRows}
    />
  );
}

function Subject({ resource, shards, brokers }: HistoryEvent): JSX.Element {
  if (resource === null && brokers.length === 1) return <BrokerLink id={brokers[0]!} />;
  if (resource === null) return <>{brokers.join(', ') || '–'}</>;
  if (shards.length === 1) return <ShardLink shard={`${resource}/${shards[0]}`} />;
  const link = (number: number): JSX.Element => (
    <a href={href(`shard/${resource}/${number}`)} aria-label={`${shortName(resource)}/${number}`}>
      {number}
    </a>
  );
  return (
    <p>
      <ResourceLink resource={resource} />
      {shardRanges(shards).map(({ from, to }, i) => (
        <span key={from}>
          {i === 0 ? ', shards ' : ', '}
          {link(from)}
          {to > from && <>–{link(to)}</>}
        </span>
      ))}
    </p>
  );
}
