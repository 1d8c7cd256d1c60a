import type { JSX } from 'preact';
import type { AdminResult } from '../../../src/client/index.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { durationText } from '../../../src/views/duration.ts';
import { useBrokers } from '../brokers/reads.ts';
import { isGone } from '../brokers/state.ts';
import { useQuery } from '../data/query.ts';
import { href, type Route } from '../data/route.ts';
import { session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { EventList } from '../history/event-list.tsx';
import { ShardCatchUps } from '../plan/catch-ups.tsx';
import { MoveList } from '../plan/moves.tsx';
import { ParkedShards } from '../shards/parked.tsx';
import { shardStateOf } from '../shards/state.ts';
import { Loaded } from '../ui/loaded.tsx';
import {
  Badge,
  BrokerLink,
  Card,
  Command,
  Empty,
  Figure,
  Page,
  ResourceLink,
  Sentence,
} from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { commandLine, compactText, counted, numberText, shortName, splitResource } from '../ui/text.ts';

type Explained = AdminResult<'shard.explain'>;
type Assignment = NonNullable<Explained['assignment']>;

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
            A shard of <ResourceLink resource={resource} />.
          </>
        )
      }
      aside={query.data && <Command line={commandLine(['shard', 'explain', shortName(query.data.shard)])} />}
    >
      <Loaded query={query}>
        {(found) => (
          <>
            {found.assignment ? (
              <Place row={found.assignment} found={found} />
            ) : (
              <p class="notice bad">It is not placed yet, so nobody serves it.</p>
            )}
            {found.assignment && <ParkedShards rows={[found.assignment]} />}
            <Card title="Why it is here">
              <ul class="body notes">
                {[...found.place, ...found.waiting.map(({ detail }) => `It waits: ${detail}`)].map((line) => (
                  <li key={line}>
                    <Sentence text={line} />
                  </li>
                ))}
                {found.decision && !found.place.join().includes(found.decision.detail) && (
                  <li>
                    {found.onlyServices ? 'Its owner last changed' : 'Its leader or a copy last changed'} for
                    this reason, as it was then: <Sentence text={found.decision.detail} />
                  </li>
                )}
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
  const brokers = new Map(useBrokers().data?.items.map((broker) => [broker.id, broker]));
  const resource = useQuery('resource.show', splitResource(row.shard.replace(/\/\d+$/, ''))).data?.resource;
  const { replicationFactor = row.replicas.length, minInSync = 1, durable = true } = resource ?? {};
  const isLost = (id: string): boolean => brokers.has(id) && isGone(brokers.get(id)!);
  const inSync = (found.upInSync?.[row.shard] ?? row.inSync).length;
  const lost = inSync < replicationFactor ? row.replicas.filter(isLost) : [];
  const isStale = useStore(session).staleSinceMs !== null;
  const seen = shardStateOf(found.condition, { lacksCopy: inSync < replicationFactor, isStale });
  const hasWorker = found.onlyServices === true;
  return (
    <>
      <dl class="figures">
        <Figure label="State" value={seen.text} tone={seen.tone}>
          <Sentence text={seen.why} />
        </Figure>
        <Figure label={hasWorker ? 'Owner' : 'Leader'} value={row.leader} href={href(`broker/${row.leader}`)}>
          at epoch {row.epoch}
        </Figure>
        {!hasWorker && (
          <Figure
            label="Copies in sync"
            value={`${inSync} of ${replicationFactor}`}
            tone={inSync < replicationFactor && 'warn'}
          >
            {minInSync > 1 ? `appends need ${minInSync}` : 'on brokers that are up'}
            {lost.length > 0 &&
              `; it waits for ${lost.join(', ')}, which ${lost.length === 1 ? 'is' : 'are'} down`}
          </Figure>
        )}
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
      {!hasWorker && (
        <Card title="Copies">
          <Table
            label="List of copies"
            rows={row.replicas}
            columns={[
              { name: 'Broker', kind: 'name', cell: (id) => <BrokerLink id={id} /> },
              { name: 'Zone', cell: (id) => brokers.get(id)?.zone ?? '–' },
              {
                name: 'Role',
                cell: (id) =>
                  id === row.leader ? 'leader' : id === row.move?.to ? 'destination' : 'follower',
              },
              {
                name: 'State',
                cell: (id) =>
                  isLost(id) ? (
                    <Badge tone={id === row.leader ? 'bad' : 'warn'}>{brokers.get(id)?.lifecycle}</Badge>
                  ) : (
                    <CopyState row={row} found={found} broker={id} />
                  ),
              },
              ...(durable ? progressColumns(row, found) : []),
            ]}
          />
          {durable && (
            <footer class="muted">
              A copy in sync has every acknowledged record. A leader reports offsets only while its shard
              moves or lacks a copy, so each offset has its age.
            </footer>
          )}
        </Card>
      )}
      {row.inSync.length < row.replicas.length && <ShardCatchUps shard={row.shard} />}
    </>
  );
}

/** Shows what a running broker says about its copy, or else whether the copy is in sync. */
function CopyState({
  row,
  found,
  broker,
}: {
  readonly row: Assignment;
  readonly found: Explained;
  readonly broker: string;
}): JSX.Element {
  const failed = row.failedCopies?.find((copy) => copy.broker === broker);
  if (failed !== undefined)
    return (
      <>
        <Badge tone="bad">failed</Badge> {failed.error}
      </>
    );
  const busy = found.copyStates?.find((copy) => copy.broker === broker);
  if (busy !== undefined)
    return (
      <>
        <Badge tone="warn">{busy.state}</Badge> {busy.done !== undefined && `${numberText(busy.done)} done`}
      </>
    );
  return row.inSync.includes(broker) ? (
    <Badge tone="good">in sync</Badge>
  ) : (
    <Badge tone="warn">out of sync</Badge>
  );
}

function progressColumns(row: Assignment, { offsets, copies = {} }: Explained): Column<string>[] {
  const reported = new Map(Object.entries(offsets?.followers ?? {}));
  // A report of an earlier generation may be that of another leader.
  const isCurrent = offsets?.generation === row.generation;
  if (offsets !== null && isCurrent) reported.set(row.leader, offsets.leaderOffset);
  const own = new Map(Object.entries(copies));
  const age = offsets?.ageMs === undefined ? 'of unknown age' : `${durationText(offsets.ageMs)} ago`;
  const behind = (id: string): string => {
    if (row.inSync.includes(id)) return 'nothing';
    const end = own.get(id) ?? (isCurrent ? reported.get(id) : undefined);
    return offsets === null || end === undefined
      ? 'unknown'
      : counted(Math.max(0, offsets.leaderOffset - end), 'record');
  };
  const offset = (id: string): string => {
    if (own.has(id)) return `${numberText(own.get(id)!)} (its own report)`;
    return reported.has(id) ? `${numberText(reported.get(id)!)} (${age})` : 'not reported';
  };
  return [
    { name: 'Lacks', kind: 'number', cell: behind },
    { name: 'Last reported offset', kind: 'number', cell: offset },
  ];
}
