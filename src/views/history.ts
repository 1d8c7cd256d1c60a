import { splitShard } from '../../placement/model/index.ts';
import type { HistoryRow } from '../state/index.ts';

/** Which events are wanted. An event must pass every filter that is given. */
export interface HistoryFilter {
  /** Selects the events of this shard, and those of its whole resource. */
  readonly shard?: string | undefined;
  readonly resource?: string | undefined;
  readonly broker?: string | undefined;
  readonly event?: string | undefined;
  readonly by?: string | undefined;
}

/** Returns the events that pass a filter, in their order. */
export function filterHistory(rows: readonly HistoryRow[], filter: HistoryFilter): HistoryRow[] {
  const { resource, broker, event, by } = filter;
  const shard = filter.shard === undefined ? undefined : splitShard(filter.shard);
  return ofResource(ofResource(rows, resource), shard?.resource).filter(
    (row) =>
      (shard === undefined || row.shards.length === 0 || row.shards.includes(shard.number)) &&
      (broker === undefined || row.brokers.includes(broker)) &&
      (event === undefined || row.event === event) &&
      (by === undefined || row.by === by),
  );
}

/**
 * Returns the events of a resource, and follows it back through its renames. Each rename has one event for
 * the old name and one for the new.
 */
function ofResource(rows: readonly HistoryRow[], key: string | undefined): readonly HistoryRow[] {
  if (key === undefined) return rows;
  const found: HistoryRow[] = [];
  let name = key;
  let renamedAt = Infinity;
  for (const row of rows.toReversed()) {
    if (row.resource !== name || row.revision === renamedAt) continue;
    found.push(row);
    const [code, from = ''] = row.detail;
    if (code === 'renamedFrom') {
      name = key.replace(/(?<=:).*/, from);
      renamedAt = row.revision;
    }
  }
  return found.reverse();
}

/** Returns the oldest event after which the history has no gap, or `null` if no event was ever dropped. */
export function completeFrom(rows: readonly HistoryRow[]): HistoryRow | null {
  return rows.findLast(({ id }, i) => id !== (rows[i - 1]?.id ?? 0) + 1) ?? null;
}
