import type { HistoryEvent } from '../../../state/index.ts';
import { durationText } from '../../../views/duration.ts';
import { shardRanges } from '../../../views/history-names.ts';
import { resourceText, table, type Column } from '../../framework/output/output.ts';

const WARNINGS: ReadonlySet<HistoryEvent['event']> = new Set([
  'broker_down',
  'leader_promoted',
  'move_abandoned',
  'out_of_sync',
  'shard_abandoned',
  'shard_adopted',
  'shard_parked',
]);
/** A narrow table shows this many ranges of shards. */
const MOST_RANGES = 12;

/** Returns `2026-03-01T03:12:45Z`. */
export function wallText(wallMs: number): string {
  return `${new Date(wallMs).toISOString().slice(0, 19)}Z`;
}

/** What the events of a live and of a simulated cluster share. */
type Told = Pick<HistoryEvent, 'event' | 'brokers' | 'resource' | 'shards' | 'detail' | 'because'>;

const EVENT: Column<Told> = {
  name: 'EVENT',
  cell: ({ event }) => event,
  tone: ({ event }) => (WARNINGS.has(event) ? 'warning' : null),
};
const DETAIL: Column<Told> = {
  name: 'DETAIL',
  cell: ({ detail, because }) => (because === null ? detail : `${detail} (${because})`.trim()) || null,
};

export function historyTable(rows: readonly HistoryEvent[], wide = false): string {
  const columns: Column<HistoryEvent>[] = [
    { name: 'ID', wide: true, cell: ({ id }) => id },
    { name: 'REVISION', wide: true, cell: ({ revision }) => revision },
    { name: 'CLUSTER MS', wide: true, cell: ({ timeMs }) => timeMs },
    { name: 'TIME', cell: ({ wallMs }) => wallText(wallMs) },
    EVENT,
    { name: 'OF', cell: (row) => subjectText(row, wide ? Infinity : MOST_RANGES) },
    { name: 'BY', cell: ({ by }) => by },
    DETAIL,
  ];
  return table(columns, rows, wide);
}

export function simulatedTable(rows: readonly (Told & { readonly virtualMs: number })[]): string {
  const columns: Column<(typeof rows)[number]>[] = [
    { name: 'AT', cell: ({ virtualMs }) => durationText(virtualMs) },
    EVENT,
    { name: 'OF', cell: (row) => subjectText(row, Infinity) },
    DETAIL,
  ];
  return table(columns, rows);
}

/** Returns `b2`, `orders` or `orders/0-3,7`. */
function subjectText({ brokers, resource, shards }: Told, mostRanges: number): string | null {
  if (resource === null) return brokers.length === 1 ? brokers.join() : null;
  if (shards.length === 0) return resourceText(resource);
  const ranges = shardRanges(shards);
  const shown = ranges.slice(0, mostRanges).map(({ from, to }) => (from === to ? from : `${from}-${to}`));
  const more = shards.filter((number) => number >= (ranges[mostRanges]?.from ?? Infinity)).length;
  return `${resourceText(resource)}/${shown.join()}${more > 0 ? ` and ${more} more` : ''}`;
}
