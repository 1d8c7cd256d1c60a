import { compareStrings } from '../fields/order.ts';

/** Where a shard's log ends. */
export interface LogPosition {
  /** Epoch of the last record; 0 if the log is empty. */
  readonly lastEpoch: number;
  /** Offset after the last record. */
  readonly end: number;
}

/**
 * Whether a log that ends at `a` may have records that a log ending at `b` lacks. Each leader began with
 * every acknowledged record. So the log with the latest epoch, and among those the longest log, has all
 * acknowledged records (Raft paper, section 5.4.1).
 */
export function isAhead(a: LogPosition, b: LogPosition): boolean {
  return newestFirst(a, b) < 0;
}

/**
 * Chooses the copies with which a shard goes on when only the disks can say which copy is the newest.
 *
 * @param options.count - the most copies to keep
 * @param options.leader - this broker leads again if no copy is ahead of its own
 * @returns `null` without a copy. Otherwise the best copy is the first of the replicas, and the only copy in
 * sync. A log of another history can end at the same position, so the other copies must first compare their
 * records with the best copy
 */
export function chooseNewest<Copy extends LogPosition & { readonly broker: string }>(
  copies: readonly Copy[],
  { count, leader }: { readonly count: number | undefined; readonly leader: string | undefined },
): { readonly best: Copy; readonly replicas: string[]; readonly inSync: string[] } | null {
  const leads = ({ broker }: Copy): number => Number(broker === leader);
  const kept = copies
    .toSorted((a, b) => newestFirst(a, b) || leads(b) - leads(a) || compareStrings(a.broker, b.broker))
    .slice(0, count);
  const [best] = kept;
  if (best === undefined) return null;
  return { best, replicas: kept.map(({ broker }) => broker), inSync: [best.broker] };
}

function newestFirst(a: LogPosition, b: LogPosition): number {
  return b.lastEpoch - a.lastEpoch || b.end - a.end;
}
