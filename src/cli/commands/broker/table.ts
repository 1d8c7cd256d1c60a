import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { releaseOf } from '../../../../placement/model/broker/traits.ts';
import { hasWorkerLabel } from '../../../../placement/model/broker/workers.ts';
import { drainLines, findingLines, modeLines } from '../../../views/broker-modes.ts';
import { stateWords } from '../../../views/broker-state.ts';
import { durationText } from '../../../views/duration.ts';
import { percentText, slownessLines, timeText } from '../../../views/slowness-text.ts';
import { linkLines } from '../../../protocol/link-text.ts';
import { firstLines } from '../../../platform/text/lists.ts';
import type { BrokerItem } from '../../../wire/index.ts';
import { pairsText, table, type Column } from '../../framework/output/output.ts';

const RELEASE: Column<BrokerItem> = { name: 'RELEASE', cell: (broker) => releaseOf(broker) || null };

const MAX_LINK_LINES = 10;

const TONES = { live: 'good', draining: 'warning', down: 'bad', left: 'bad' } as const;

const COPIES: Column<BrokerItem> = { name: 'COPIES', cell: ({ copies }) => copies };
const APPEND_WAIT: Column<BrokerItem> = {
  name: 'APPEND WAIT',
  wide: true,
  cell: ({ followerWait }) => (followerWait ? timeText(followerWait.waitMs) : null),
};
const OF_REQUESTS: readonly Column<BrokerItem>[] = [
  {
    name: 'FAILED',
    wide: true,
    cell: ({ requests }) => (requests?.count ? percentText(requests.failed / requests.count) : null),
  },
  {
    name: 'TIME',
    wide: true,
    cell: ({ requests }) => (requests?.typicalMs === undefined ? null : timeText(requests.typicalMs)),
  },
];
const NOTES: Column<BrokerItem> = { name: 'NOTES', cell: (broker) => marksText(broker) || null };

/**
 * Returns the table of `broker list`.
 * @param nowMs The cluster time, or `null` if no Raft leader has told it.
 */
export function brokerTable(brokers: readonly BrokerItem[], nowMs: number | null, wide: boolean): string {
  const areWorkers = brokers.length > 0 && brokers.every(({ labels }) => hasWorkerLabel(labels));
  const columns: readonly Column<BrokerItem>[] = [
    { name: areWorkers ? 'WORKER' : 'ID', cell: ({ id }) => id },
    { name: 'ZONE', cell: ({ zone }) => zone },
    ...(brokers.some(releaseOf) ? [RELEASE] : []),
    { name: 'LIFECYCLE', cell: ({ lifecycle }) => lifecycle, tone: ({ lifecycle }) => TONES[lifecycle] },
    { name: 'DRAIN', cell: ({ drain }) => drain },
    ...(brokers.some((broker) => marksText(broker) !== '') ? [NOTES] : []),
    { name: areWorkers ? 'SHARDS' : 'LEADERS', cell: ({ leaders }) => leaders },
    ...(areWorkers ? [] : [COPIES]),
    { name: 'MAX', cell: ({ maxShards }) => maxShards },
    { name: 'WEIGHT', cell: ({ weight }) => weight },
    { name: 'CONTACT', cell: (broker) => (nowMs === null ? null : contactText(broker, nowMs)) },
    ...(brokers.some(({ followerWait }) => followerWait) ? [APPEND_WAIT] : []),
    ...(brokers.some(({ requests }) => requests) ? OF_REQUESTS : []),
    { name: 'INCARNATION', wide: true, cell: ({ incarnation }) => incarnation },
    { name: 'ADDRESSES', wide: true, cell: ({ addresses }) => pairsText(addresses) },
    { name: 'LABELS', wide: true, cell: ({ labels }) => pairsText(labels) },
  ];
  const links = brokers.flatMap(({ id, brokenLinks = [] }) =>
    // Each link is listed with both of its brokers, and is shown once.
    brokenLinks.filter(({ to }) => to === id || !brokers.some((other) => other.id === to)),
  );
  const lines = firstLines(
    linkLines(links, new Map(brokers.map((broker) => [broker.id, broker]))),
    MAX_LINK_LINES,
  );
  return [table(columns, brokers, wide), ...(lines.length > 0 ? ['', ...lines] : [])].join('\n');
}

function marksText(broker: BrokerItem): string {
  const words = [...stateWords(broker), ...(broker.registered === undefined ? [] : ['set'])];
  return words.map((word) => word.replaceAll(' ', '-')).join(',');
}

/** The broker's row, and a line for each of its modes and overrides. */
export function brokerText(broker: BrokerItem, nowMs: number | null, wallMs: number): string {
  const overrides = Object.entries(broker.registered ?? {}).map(([key, value]) => {
    const own = typeof value === 'object' ? pairsText(value ?? {}) || 'none' : value;
    return `an operator has set its ${key}; it registered with ${own}`;
  });
  const notes = [
    ...drainLines(broker, broker.copies),
    ...modeLines(broker, nowMs),
    ...findingLines(broker),
    ...slownessLines(broker),
    ...vitalLines(broker, wallMs),
    ...overrides,
  ];
  return [brokerTable([broker], nowMs, true), ...(notes.length > 0 ? ['', ...notes] : [])].join('\n');
}

function vitalLines(
  { freeBytes, diskSpace, checking, checkError, certificateExpiresAtMs: endMs }: BrokerItem,
  wallMs: number,
): string[] {
  // A broker that has filled up needs a margin before it takes appends again, so it may have free space and still refuse them.
  const full = freeBytes
    ? 'it was full, and refuses appends until it has a little more room'
    : 'it is full, and refuses appends';
  const verdict = diskSpace && { low: 'it is short of space, but takes appends', full }[diskSpace];
  const disk = [freeBytes !== undefined && `${bytesText(freeBytes)} free for new copies`, verdict].filter(
    Boolean,
  );
  return [
    ...(disk.length === 0 ? [] : [`disk: ${disk.join('; ')}`]),
    ...(checking ? ['records: still being checked after its start'] : []),
    ...(checkError === undefined ? [] : [`its check fails: ${checkError}`]),
    ...(endMs === undefined
      ? []
      : [`certificate: ${endMs < wallMs ? 'expired at' : 'valid until'} ${new Date(endMs).toISOString()}`]),
  ];
}

function contactText(broker: BrokerItem, nowMs: number): string {
  const { lifecycle, connected, heardAgoMs, downSinceMs, restoreAtMs, copies } = broker;
  if (lifecycle === 'live' || lifecycle === 'draining') {
    if (heardAgoMs === null) return 'not registered yet';
    // A node of the first release does not report when it last heard a broker.
    if (heardAgoMs === undefined) return 'unknown';
    return `heard ${durationText(heardAgoMs)} ago${connected === true ? '' : ', not connected'}`;
  }
  const age = durationText(Math.max(0, nowMs - (downSinceMs ?? nowMs)));
  const since = lifecycle === 'left' ? `left ${age} ago` : `down for ${age}`;
  if (copies === 0 || hasWorkerLabel(broker.labels)) return since;
  if (restoreAtMs === null) return `${since}, copies replaced once placement resumes`;
  if (restoreAtMs <= nowMs) return `${since}, copies due to be replaced`;
  return `${since}, copies replaced in ${durationText(restoreAtMs - nowMs)}`;
}
