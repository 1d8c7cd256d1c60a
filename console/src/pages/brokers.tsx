import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { AdminResult } from '../../../src/client/index.ts';
import { modeLines } from '../../../src/views/broker-modes.ts';
import { durationText } from '../../../src/views/duration.ts';
import { both, useQuery } from '../data/query.ts';
import { href, replaceSettings, type Route } from '../data/route.ts';
import { mayOperate, session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { isGone, modesOf, offsetOf, shareText } from '../heat/cells.ts';
import { Badge, Card, Command, Empty, Loaded, Page, Search } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { compareNames, counted, numberText } from '../ui/text.ts';
import { BrokerDialog, verbsFor, type BrokerVerb } from './broker-actions.tsx';

type Brokers = AdminResult<'broker.list'>;
type Broker = Brokers['items'][number];
type Shares = AdminResult<'placement.shares'>;

export function Brokers({ query }: Route): JSX.Element {
  const search = query.get('q') ?? '';
  const signedIn = useStore(session);
  const brokers = useQuery('broker.list', {});
  const shares = both(
    useQuery('placement.shares', { limit: 0 }),
    useQuery('placement.shares', { by: 'copies', limit: 0 }),
  );
  const [asked, setAsked] = useState<{ id: string; verb: BrokerVerb } | null>(null);
  const actions: Column<Broker> = {
    name: 'Actions',
    cell: (broker) => (
      <div class="row tight">
        {/* A button that turns into its opposite stays the same element, and so keeps the focus. */}
        {verbsFor(broker).map((verb, place) => (
          <button
            key={place}
            type="button"
            aria-label={`${verb} ${broker.id}`}
            onClick={() => setAsked({ id: broker.id, verb })}
          >
            {verb}
          </button>
        ))}
      </div>
    ),
  };
  return (
    <Page
      title="Brokers"
      lead="What each broker has, against its share."
      aside={<Search label="Search brokers" value={search} onSearch={(q) => replaceSettings({ q })} />}
    >
      <Loaded query={both(brokers, shares)}>
        {([{ items, nowMs }, [leaders, copies]]) => {
          const found = items
            .filter((broker) => matches(broker, search))
            .sort((a, b) => compareNames(a.id, b.id));
          const columns = [
            ...identityColumns(nowMs),
            shareColumn('Leaders', leaders, 'leader'),
            shareColumn('Copies', copies, 'broker'),
            ...(signedIn.identity?.file === null ? [LEASE] : []),
            DISK,
            ...(mayOperate(signedIn) ? [actions] : []),
          ];
          return (
            <Card title={counted(found.length, 'broker')}>
              {found.length > 0 ? (
                <Table
                  label="List of brokers"
                  rows={found}
                  columns={columns}
                  keyOf={({ id }) => id}
                  pageRows={100}
                />
              ) : items.length > 0 ? (
                <Empty title="No broker matches">The search looks at ids, zones, modes and labels.</Empty>
              ) : (
                <Empty title="No broker has registered yet">
                  <Command line="evenkeel broker run --help" />
                </Empty>
              )}
            </Card>
          );
        }}
      </Loaded>
      {asked && <BrokerDialog {...asked} onClose={() => setAsked(null)} />}
    </Page>
  );
}

function labelTexts({ labels }: Broker): string[] {
  return Object.entries(labels).map(([name, value]) => `${name}=${value}`);
}

function matches(broker: Broker, search: string): boolean {
  const texts = [broker.id, broker.zone ?? '', ...modesOf(broker), ...labelTexts(broker)];
  return texts.some((text) => text.toLowerCase().includes(search.trim().toLowerCase()));
}

function identityColumns(nowMs: number | null): Column<Broker>[] {
  const details = (broker: Broker): string[] => [
    ...(broker.weight === 1 ? [] : [`weight ${broker.weight}`]),
    ...(broker.maxShards === null ? [] : [`at most ${numberText(broker.maxShards)} copies`]),
    ...labelTexts(broker),
  ];
  const notes = (broker: Broker): string[] => [
    ...modeLines(broker, nowMs),
    ...(broker.restoreAtMs === null || nowMs === null || broker.restoreAtMs < nowMs
      ? []
      : [`its copies are replaced in ${durationText(broker.restoreAtMs - nowMs)}`]),
    ...(broker.outOfSync === 0 ? [] : [`${counted(broker.outOfSync, 'copy', 'copies')} out of sync`]),
  ];
  return [
    {
      name: 'Broker',
      kind: 'text',
      cell: (broker) => (
        <>
          <a class="strong" href={href('history', { broker: broker.id })} title={`History of ${broker.id}`}>
            {broker.id}
          </a>
          <small>{details(broker).join(' · ')}</small>
        </>
      ),
    },
    { name: 'Zone', cell: ({ zone }) => zone ?? '–' },
    {
      name: 'Mode',
      kind: 'text',
      cell: (broker) => (
        <>
          <Mode broker={broker} />
          {notes(broker).map((note) => (
            <small key={note}>{note}</small>
          ))}
        </>
      ),
    },
  ];
}

function Mode({ broker }: { readonly broker: Broker }): JSX.Element {
  const modes = modesOf(broker);
  if (modes.length === 0) return <Badge tone="good">live</Badge>;
  if (broker.lifecycle === 'draining' && broker.copies === 0) return <Badge tone="plain">drained</Badge>;
  return <Badge tone={isGone(broker) ? 'bad' : 'warn'}>{modes.join(', ')}</Badge>;
}

/** The count as a bar, with a mark at the broker's floor. All bars of a column have one scale. */
function shareColumn(name: string, { brokers, total }: Shares, filter: string): Column<Broker> {
  const indexes = new Map(brokers.map((id, index) => [id, index]));
  const most = 1.1 * Math.max(1, ...total.counts, ...total.floors);
  const percent = (count = 0): string => `${(100 * count) / most}%`;
  return {
    name: `${name} / share`,
    cell: (broker) => {
      const index = indexes.get(broker.id) ?? -1;
      const offset = isGone(broker) ? 0 : offsetOf(total, index);
      return (
        <a
          class={`share ${offset > 0 ? 'over' : offset < 0 ? 'under' : ''}`}
          href={href('shards', { [filter]: broker.id })}
        >
          <span class="count">{numberText(total.counts[index] ?? 0)}</span>
          <span
            class="gauge"
            style={{ '--count': percent(total.counts[index]), '--floor': percent(total.floors[index]) }}
          />
          <span class="muted">{shareText(total, index)}</span>
        </a>
      );
    },
  };
}

const LEASE: Column<Broker> = {
  name: 'Lease',
  cell: ({ connected, heardAgoMs }) => {
    if (connected === null) return 'unknown';
    if (heardAgoMs === null) return 'none';
    const renewed = `renewed ${durationText(heardAgoMs)} ago`;
    return connected ? (
      <span class="lease">{renewed}</span>
    ) : (
      <Badge tone="warn">not connected, {renewed}</Badge>
    );
  },
};

const DISK: Column<Broker> = {
  name: 'Disk',
  cell: (broker) =>
    broker.disk ? <Badge tone="bad">{broker.disk}</Badge> : isGone(broker) ? 'unknown' : 'ok',
};
