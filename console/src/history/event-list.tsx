import type { JSX } from 'preact';
import type { AdminResult } from '../../../src/client/index.ts';
import { href } from '../data/route.ts';
import { ShardLink } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { counted, shortName, timeText, words } from '../ui/text.ts';

export type HistoryEvent = AdminResult<'history.list'>['items'][number];

const COLUMNS: readonly Column<HistoryEvent>[] = [
  { name: 'Time', cell: ({ wallMs }) => <span class="muted">{timeText(wallMs)}</span> },
  { name: 'Event', cell: ({ event }) => <strong>{words(event)}</strong> },
  { name: 'Concerns', cell: (row) => <Subject {...row} /> },
  {
    name: 'What and why',
    kind: 'text',
    cell: ({ detail, because }) => (
      <>
        {detail}
        <small>{because}</small>
      </>
    ),
  },
  { name: 'By', cell: ({ by }) => by ?? <span class="muted">the cluster</span> },
];

/** @param props.events The oldest first, as the API has them. The list shows the newest first. */
export function EventList({ events }: { readonly events: readonly HistoryEvent[] }): JSX.Element {
  return (
    <Table
      label="List of events"
      rows={events.toReversed()}
      columns={COLUMNS}
      keyOf={({ id }) => id}
      pageRows={25}
    />
  );
}

function Subject({ resource, shards, brokers }: HistoryEvent): JSX.Element {
  if (resource === null) return <>{brokers.join(', ') || '–'}</>;
  if (shards.length === 1) return <ShardLink shard={`${resource}/${shards[0]}`} />;
  return (
    <a href={href('shards', { resource })}>
      {shortName(resource)}
      {shards.length > 0 && `, ${counted(shards.length, 'shard')}`}
    </a>
  );
}
