import type { JSX } from 'preact';
import type { AdminResult } from '../../../src/client/index.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { useQuery } from '../data/query.ts';
import { href, type Route } from '../data/route.ts';
import { isGone } from '../heat/cells.ts';
import { EventList } from '../history/event-list.tsx';
import { MoveList } from '../plan/moves.tsx';
import { Badge, Card, Command, Empty, Figure, Loaded, Page, Sentence } from '../ui/parts.tsx';
import { Table } from '../ui/table.tsx';
import { commandLine, compactText, numberText, shortName } from '../ui/text.ts';

type Explained = AdminResult<'shard.explain'>;
type Assignment = NonNullable<Explained['assignment']>;

const STATES: Readonly<Record<Assignment['state'], string>> = {
  active: 'the leader has confirmed',
  assigning: 'the leader has not confirmed yet',
  draining: 'the leader is fenced',
};

export function Shard({ subject: shard }: Route): JSX.Element {
  const query = useQuery('shard.explain', { shard });
  const resource = /^(.+)\//.exec(shard)?.[1];
  return (
    <Page
      title={shortName(shard) || 'Shard'}
      lead={
        resource === undefined ? (
          <a href={href('shards')}>See all shards</a>
        ) : (
          <>
            A shard of <a href={href('shards', { resource })}>{shortName(resource)}</a>.
          </>
        )
      }
      aside={query.data && <Command line={commandLine(['shard', 'explain', shortName(query.data.shard)])} />}
    >
      <Loaded query={query}>
        {(found) => (
          <>
            {found.assignment && <Place row={found.assignment} found={found} />}
            <Card title="Why it is here">
              <ul class="body notes">
                {[...found.place, ...found.waiting.map(({ detail }) => `It waits: ${detail}`)].map((line) => (
                  <li key={line}>
                    <Sentence text={line} />
                  </li>
                ))}
                {found.assignment === null && <li>It is not placed yet.</li>}
                {found.decision && <li>Last decision: {found.decision.detail}</li>}
              </ul>
            </Card>
            {found.moves.length > 0 && (
              <Card title="Moves to come">
                <MoveList moves={found.moves} />
              </Card>
            )}
            <Card title="Latest events" aside={<a href={href('history', { shard })}>Its whole history</a>}>
              {found.history.length > 0 ? (
                <EventList events={found.history} />
              ) : (
                <Empty title="No events">Its moves will appear here.</Empty>
              )}
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Place({ row, found }: { readonly row: Assignment; readonly found: Explained }): JSX.Element {
  const brokers = new Map(useQuery('broker.list', {}).data?.items.map((broker) => [broker.id, broker]));
  const isLost = (id: string): boolean => brokers.has(id) && isGone(brokers.get(id)!);
  const { offsets, copies } = found;
  const ends = new Map(Object.entries({ ...offsets?.followers, ...copies }));
  if (offsets !== null) ends.set(row.leader, offsets.leaderOffset);
  const behind = (id: string): string =>
    offsets !== null && ends.has(id)
      ? numberText(Math.max(0, offsets.leaderOffset - ends.get(id)!))
      : 'unknown';
  return (
    <>
      <dl class="figures">
        <Figure label="Leader" value={row.leader}>
          at epoch {row.epoch}
        </Figure>
        <Figure label="State" value={isLost(row.leader) ? 'not served' : row.state}>
          {isLost(row.leader) ? 'the leader is gone' : STATES[row.state]}
        </Figure>
        <Figure
          label="Copies in sync"
          value={`${row.inSync.filter((id) => !isLost(id)).length} of ${row.replicas.length}`}
        >
          on brokers that are up
        </Figure>
        {row.load !== undefined && (
          <Figure label="Load" value={compactText(row.load)}>
            smoothed
          </Figure>
        )}
        {row.sizeBytes !== undefined && (
          <Figure label="Size" value={bytesText(row.sizeBytes)}>
            of one copy
          </Figure>
        )}
      </dl>
      <Card title="Copies" aside={<span class="muted">Offsets are as the leader last reported them.</span>}>
        <Table
          label="List of copies"
          rows={row.replicas}
          columns={[
            { name: 'Broker', cell: (id) => <a href={href('brokers', { q: id })}>{id}</a> },
            { name: 'Zone', cell: (id) => brokers.get(id)?.zone ?? '–' },
            {
              name: 'Role',
              cell: (id) => (id === row.leader ? 'leader' : id === row.move?.to ? 'destination' : 'follower'),
            },
            {
              name: 'State',
              cell: (id) =>
                isLost(id) ? (
                  <Badge tone="bad">{brokers.get(id)?.lifecycle}</Badge>
                ) : row.inSync.includes(id) ? (
                  <Badge tone="good">in sync</Badge>
                ) : (
                  <Badge tone="warn">out of sync</Badge>
                ),
            },
            {
              name: 'Offset',
              kind: 'number',
              cell: (id) => (ends.has(id) ? numberText(ends.get(id)!) : 'unknown'),
            },
            { name: 'Behind', kind: 'number', cell: behind },
          ]}
        />
      </Card>
    </>
  );
}
