import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { releaseOf } from '../../../placement/model/index.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { percentText, timeText } from '../../../src/views/slowness-text.ts';
import { BrokerButtons, BrokerDialog, type Asked } from '../brokers/actions.tsx';
import { failedShare, leaseText, loadShareText, notesOf } from '../brokers/columns.tsx';
import { DrainWait } from '../brokers/drain-wait.tsx';
import type { Loads } from '../brokers/reads.ts';
import {
  isGone,
  isWorker,
  labelTexts,
  servicesOf,
  stateOf,
  withConcerns,
  type BrokerItem,
} from '../brokers/state.ts';
import { useQuery } from '../data/query.ts';
import { href, type Route } from '../data/route.ts';
import { isLimited, mayOperate, session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { Findings } from '../health/attention.tsx';
import { concernsOf } from '../health/concerns.ts';
import { useChecks } from '../health/health.ts';
import { LatestEvents } from '../history/latest-events.tsx';
import { SomeShards } from '../shards/some-shards.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Command, Empty, Facts, Figure, Page, ResourceLink, Sentence } from '../ui/parts.tsx';
import { RoleNote } from '../ui/role-note.tsx';
import { Table } from '../ui/table.tsx';
import { capitalized, commandLine, compactText, counted, numberText, shortName } from '../ui/text.ts';

type Levels = AdminResult<'placement.levels'>;

/** One broker or worker: its state, what it leads, its shards and its events. */
export function Broker({ subject: id }: Route): JSX.Element {
  const query = useQuery('broker.show', { id });
  const levels = useQuery('placement.levels', { by: 'load', broker: id }).data;
  const signedIn = useStore(session);
  const [asked, setAsked] = useState<Asked | null>(null);
  const row = query.data?.broker;
  const checks = useChecks();
  return (
    <Page
      title={id || 'Broker'}
      lead={row ? leadOf(row) : <a href={href('brokers')}>See all brokers</a>}
      aside={
        row && (
          <>
            <Command line={commandLine(['broker', 'show', id])} />
            {mayOperate(signedIn) && !isLimited() && <BrokerButtons broker={row} onAsk={setAsked} />}
          </>
        )
      }
    >
      <Loaded query={query}>
        {({ broker, nowMs }) => (
          <>
            <RoleNote acts="drain or cordon it, or begin its maintenance" />
            <Figures broker={withConcerns(broker, checks)} nowMs={nowMs} loads={levels?.load} />
            <Findings findings={concernsOf(checks, { brokers: [id] })} />
            {broker.drain && !isGone(broker) && !isLimited() && <DrainWait id={id} />}
            <div class="halves">
              <Led broker={broker} levels={levels} />
              <Settings broker={broker} isFile={signedIn.identity?.file !== null} />
            </div>
            <SomeShards title="Its shards" filter={{ broker: id }} />
            <LatestEvents filter={{ broker: id }} />
          </>
        )}
      </Loaded>
      {asked && <BrokerDialog {...asked} onClose={() => setAsked(null)} />}
    </Page>
  );
}

function leadOf(broker: BrokerItem): string {
  const what = isWorker(broker) ? `A worker of ${servicesOf(broker).map(shortName).join(', ')}` : 'A broker';
  const where = broker.zone === null ? `${what}.` : `${what} in zone ${broker.zone}.`;
  return broker.checkError === undefined ? where : `${where} Its check fails: ${broker.checkError}`;
}

function Figures(props: {
  readonly broker: BrokerItem;
  readonly nowMs: number | null;
  readonly loads: Loads | undefined;
}): JSX.Element {
  const { broker, nowMs, loads } = props;
  const { id, leaders, copies, outOfSync, ledAlone, maxShards } = broker;
  const { text, tone } = stateOf(broker);
  const measured = loads?.brokers.find((row) => row.broker === id);
  const isUnserved = isGone(broker) && leaders > 0;
  const alone =
    isWorker(broker) || ledAlone.count === 0
      ? ''
      : `${numberText(ledAlone.count)} without another copy in sync`;
  return (
    <>
      <dl class="figures">
        <Figure label="State" value={text} tone={tone} />
        <Figure
          label={isWorker(broker) ? 'Shards' : 'Shards led'}
          value={numberText(leaders)}
          tone={isUnserved && 'bad'}
          href={href('shards', { leader: id })}
        >
          {isUnserved ? 'not served' : alone}
        </Figure>
        {!isWorker(broker) && (
          <Figure
            label="Copies"
            value={
              maxShards === null ? numberText(copies) : `${numberText(copies)} of ${numberText(maxShards)}`
            }
            tone={(outOfSync > 0 || copies > (maxShards ?? Infinity)) && 'warn'}
            href={href('shards', { broker: id })}
          >
            {outOfSync > 0 ? `${numberText(outOfSync)} out of sync` : isGone(broker) ? '' : 'all in sync'}
          </Figure>
        )}
        <Speed broker={broker} />
        {loads?.busiest && measured && (
          <Figure
            label="Load"
            value={compactText(measured.load)}
            tone={measured.overloaded && 'warn'}
            href={href('shards', { leader: id, top: 'load' })}
          >
            {loadShareText(measured) ?? 'it has no share'}
          </Figure>
        )}
        {measured && measured.sizeBytes > 0 && (
          <Figure
            label="Size"
            value={bytesText(measured.sizeBytes)}
            href={href('shards', { broker: id, top: 'sizeBytes' })}
          >
            of all its copies
          </Figure>
        )}
      </dl>
      {notesOf({ ...broker, outOfSync: 0 }, nowMs).map((note) => (
        <p key={note} class={`notice ${tone}`}>
          <Sentence text={note.startsWith('it') ? capitalized(note) : note} />
        </p>
      ))}
    </>
  );
}

function Speed({ broker }: { readonly broker: BrokerItem }): JSX.Element {
  const { followerWait, requests, outlier } = broker;
  const share = failedShare(broker);
  return (
    <>
      {followerWait && (
        <Figure
          label="Appends wait"
          value={timeText(followerWait.waitMs)}
          tone={followerWait.usualMs !== undefined && 'warn'}
        >
          for its copies, typically
        </Figure>
      )}
      {share !== undefined && (
        <Figure label="Failed" value={percentText(share)} tone={outlier?.failures !== undefined && 'warn'}>
          of its last {counted(requests?.count ?? 0, 'request')}
        </Figure>
      )}
      {requests?.typicalMs !== undefined && (
        <Figure
          label="Time"
          value={timeText(requests.typicalMs)}
          tone={outlier?.time !== undefined && 'warn'}
        >
          until an answer begins, typically
        </Figure>
      )}
    </>
  );
}

function Led({
  broker,
  levels,
}: {
  readonly broker: BrokerItem;
  readonly levels: Levels | undefined;
}): JSX.Element {
  const own = (byBroker: Readonly<Record<string, number>> = {}): number =>
    Object.hasOwn(byBroker, broker.id) ? byBroker[broker.id]! : 0;
  const rows = Object.entries(levels?.leaders ?? {})
    .map(([resource, counts]) => ({
      resource,
      count: own(counts),
      load: own(levels?.load?.resources[resource]),
    }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.load - a.load || b.count - a.count);
  type Row = (typeof rows)[number];
  const load = {
    name: 'Load',
    kind: 'number',
    sortBy: (row: Row) => row.load,
    cell: (row: Row) => compactText(row.load),
  } as const;
  return (
    <Card title={isWorker(broker) ? 'What it serves' : 'What it leads'}>
      {rows.length === 0 ? (
        <Empty title={levels ? 'Nothing' : 'Not read yet'} />
      ) : (
        <Table
          label="Resources of this broker"
          rows={rows}
          pageRows={8}
          columns={[
            {
              name: 'Resource',
              kind: 'text',
              sortBy: (row) => row.resource,
              cell: (row) => <ResourceLink resource={row.resource} />,
            },
            {
              name: 'Shards',
              kind: 'number',
              sortBy: (row) => row.count,
              cell: ({ resource, count }) => (
                <a href={href('shards', { resource, leader: broker.id })}>{counted(count, 'shard')}</a>
              ),
            },
            ...(rows.some((row) => row.load > 0) ? [load] : []),
          ]}
        />
      )}
    </Card>
  );
}

function Settings({
  broker,
  isFile,
}: {
  readonly broker: BrokerItem;
  readonly isFile: boolean;
}): JSX.Element {
  const { zone, weight, maxShards, labels, addresses, registered = {} } = broker;
  const listed = (texts: readonly string[]): JSX.Element => <Sentence text={texts.join(', ') || 'none'} />;
  return (
    <Card title="Settings">
      <Facts
        facts={[
          isWorker(broker) && ['Release', listed([releaseOf(broker)])],
          ['Zone', zone ?? 'none'],
          ['Weight', numberText(weight)],
          [
            isWorker(broker) ? 'Most shards' : 'Most copies',
            maxShards === null ? 'no limit' : numberText(maxShards),
          ],
          ['Labels', listed(labelTexts(labels))],
          ['Overridden', listed(Object.keys(registered))],
          !isFile && [
            'Addresses',
            listed(Object.entries(addresses).map(([name, address]) => `${name} ${address}`)),
          ],
          !isFile && ['Lease', leaseText(broker)],
        ]}
      />
    </Card>
  );
}
