// The columns of every table of brokers or workers.
import type { JSX } from 'preact';
import type { ShareRow } from '../../../placement/layout/index.ts';
import { releaseOf } from '../../../placement/model/index.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { linkLines } from '../../../src/protocol/link-text.ts';
import { drainLines, findingLines, modeLines } from '../../../src/views/broker-modes.ts';
import { durationText } from '../../../src/views/duration.ts';
import { percentText, slownessLines, timeText } from '../../../src/views/slowness-text.ts';
import { href } from '../data/route.ts';
import { offsetOf, shareText } from '../heat/cells.ts';
import { Badge, BrokerLink, Sentence } from '../ui/parts.tsx';
import type { Column } from '../ui/table.tsx';
import { compactText, counted, HARM, numberText, shortName, withShortNames } from '../ui/text.ts';
import type { Loads } from './reads.ts';
import { isGone, isWorker, labelTexts, servicesOf, stateOf, type BrokerItem } from './state.ts';

function StateBadge({ broker }: { readonly broker: BrokerItem }): JSX.Element {
  const { text, tone } = stateOf(broker);
  return <Badge tone={tone}>{text}</Badge>;
}

/** Returns a sentence for each mode of the broker, and for what happens to its copies. */
export function notesOf(broker: BrokerItem, nowMs: number | null): string[] {
  const { restoreAtMs, outOfSync } = broker;
  const isDue = !isWorker(broker) && restoreAtMs !== null && nowMs !== null && restoreAtMs >= nowMs;
  return [
    ...drainLines(broker, broker.copies),
    ...modeLines(broker, nowMs),
    ...findingLines(broker).map(withShortNames),
    ...slownessLines(broker),
    ...linkLines(broker.brokenLinks ?? [], new Map([[broker.id, broker]])),
    ...(isDue
      ? [`its copies are replaced in ${durationText(restoreAtMs - nowMs)}, if other brokers can take them`]
      : []),
    ...(outOfSync === 0 || isWorker(broker) || isGone(broker)
      ? []
      : [`${counted(outOfSync, 'copy', 'copies')} out of sync`]),
  ];
}

function detailsOf(broker: BrokerItem): string[] {
  const services = servicesOf(broker).map(shortName);
  return [
    ...(services.length === 0 ? [] : [`worker of ${services.join(', ')}`]),
    ...(broker.weight === 1 ? [] : [`weight ${broker.weight}`]),
    ...(broker.maxShards === null ? [] : [`at most ${numberText(broker.maxShards)} copies`]),
    ...labelTexts(broker.labels),
  ];
}

/** The name and the state, and the zone and the release if any of the brokers has one. */
export function identityColumns(
  name: string,
  brokers: readonly BrokerItem[],
  nowMs: number | null,
): Column<BrokerItem>[] {
  const zone: Column<BrokerItem> = {
    name: 'Zone',
    cell: (row) => row.zone ?? '–',
    sortBy: (row) => row.zone,
  };
  const release: Column<BrokerItem> = {
    name: 'Release',
    kind: 'text',
    cell: (row) => releaseOf(row) || '–',
    sortBy: releaseOf,
  };
  return [
    {
      name,
      kind: 'text',
      sortBy: ({ id }) => id,
      cell: (broker) => (
        <>
          <strong>
            <BrokerLink id={broker.id} />
          </strong>
          <small>
            <Sentence text={detailsOf(broker).join(' · ')} />
          </small>
        </>
      ),
    },
    ...(brokers.some((row) => row.zone !== null) ? [zone] : []),
    ...(brokers.some((row) => releaseOf(row) !== '') ? [release] : []),
    {
      name: 'State',
      kind: 'text',
      sortBy: (broker) => HARM[stateOf(broker).tone],
      cell: (broker) => (
        <>
          <StateBadge broker={broker} />
          {notesOf(broker, nowMs).map((note) => (
            <small key={note}>
              <Sentence text={note} />
            </small>
          ))}
        </>
      ),
    },
  ];
}

/**
 * The count as a bar, with a mark at the broker's floor. All bars of a column have one scale.
 *
 * @param ids - the order of the lists in `row`.
 * @param settingsOf - selects the counted shards in the view of shards.
 */
export function shareColumn(
  name: string,
  { ids, row }: { readonly ids: readonly string[]; readonly row: ShareRow },
  settingsOf: (id: string) => Record<string, string>,
): Column<BrokerItem> {
  const indexes = new Map(ids.map((id, index) => [id, index]));
  const most = 1.1 * Math.max(1, ...row.counts, ...row.floors);
  const percent = (count = 0): string => `${(100 * count) / most}%`;
  return {
    name: `${name} / share`,
    sortBy: ({ id }) => row.counts[indexes.get(id) ?? -1] ?? 0,
    cell: (broker) => {
      const index = indexes.get(broker.id) ?? -1;
      const offset = isGone(broker) ? 0 : offsetOf(row, index);
      return (
        <a
          class={`share ${offset > 0 ? 'over' : offset < 0 ? 'under' : ''}`}
          href={href('shards', settingsOf(broker.id))}
        >
          <span class="count">{numberText(row.counts[index] ?? 0)}</span>
          <span
            class="gauge"
            style={{ '--count': percent(row.counts[index]), '--floor': percent(row.floors[index]) }}
          />
          <span class="muted">{shareText(row, index)}</span>
        </a>
      );
    },
  };
}

/** Returns `1.91 × its share`; `null` if the broker should have no load. */
export function loadShareText({ load, fairShare }: Loads['brokers'][number]): string | null {
  return fairShare ? `${(load / fairShare).toFixed(2)} × its share` : null;
}

/** Load and size, each only if some shard has one. */
export function measureColumns(loads: Loads | undefined): Column<BrokerItem>[] {
  if (loads === undefined) return [];
  const rows = new Map(loads.brokers.map((row) => [row.broker, row]));
  const load: Column<BrokerItem> = {
    name: 'Load',
    kind: 'number',
    sortBy: ({ id }) => rows.get(id)?.load,
    cell: ({ id }) => {
      const row = rows.get(id);
      const times = row && loadShareText(row);
      return (
        <>
          {compactText(row?.load ?? 0)}
          {times && <small>{row.overloaded ? <Badge tone="warn">{times}</Badge> : times}</small>}
        </>
      );
    },
  };
  const size: Column<BrokerItem> = {
    name: 'Size',
    kind: 'number',
    sortBy: ({ id }) => rows.get(id)?.sizeBytes,
    cell: ({ id }) => bytesText(rows.get(id)?.sizeBytes ?? 0),
  };
  return [
    ...(loads.busiest === null ? [] : [load]),
    ...(loads.brokers.some(({ sizeBytes }) => sizeBytes > 0) ? [size] : []),
  ];
}

/** The wait of appends, and the failures and time of requests, each only if some broker has it. */
export function speedColumns(brokers: readonly BrokerItem[]): Column<BrokerItem>[] {
  const column = (
    name: string,
    read: (broker: BrokerItem) => number | undefined,
    format: (amount: number) => string,
  ): Column<BrokerItem>[] => {
    const cell = (broker: BrokerItem): string => (read(broker) === undefined ? '–' : format(read(broker)!));
    return brokers.some((broker) => read(broker) !== undefined)
      ? [{ name, kind: 'number', sortBy: read, cell }]
      : [];
  };
  return [
    ...column('Appends wait', ({ followerWait }) => followerWait?.waitMs, timeText),
    ...column('Failed', failedShare, percentText),
    ...column('Time', ({ requests }) => requests?.typicalMs, timeText),
  ];
}

export function failedShare({ requests }: BrokerItem): number | undefined {
  return requests?.count ? requests.failed / requests.count : undefined;
}

export function leaseText({ connected, heardAgoMs }: BrokerItem): string {
  if (connected === null) return 'unknown';
  return heardAgoMs === null ? 'none' : `renewed ${durationText(heardAgoMs)} ago`;
}

export const LEASE: Column<BrokerItem> = {
  name: 'Lease',
  sortBy: ({ heardAgoMs }) => heardAgoMs,
  cell: (broker) => <span class="lease">{leaseText(broker)}</span>,
};
