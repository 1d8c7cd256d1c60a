// A worker that keeps its state by key saves that state after the fence. No move may lose what the worker has
// not saved.
import type { Assignment } from '../model/index.ts';
import type { Pass } from './pass.ts';

/** Returns why the shard's worker cannot save its keys, for people, or `null` if it has not said so. */
export function whyUnsaved({ reports }: Pass, { shard, leader }: Assignment): string | null {
  const error = reports.stuckSaves?.get(shard);
  return error === undefined ? null : `${leader} cannot save its keys, and keeps it until it can: ${error}`;
}

/**
 * Returns whether the shard must stay where it is, because its worker cannot save its keys now. If so, the shard
 * is listed as waiting.
 */
export function waitsForSaves(pass: Pass, row: Assignment): boolean {
  const isLater = pass.reports.savedLater?.has(row.shard) === true;
  const detail = isLater ? whySavedLater(pass, row) : whyUnsaved(pass, row);
  if (detail !== null) pass.wait(row, 'unsaved', detail);
  return detail !== null;
}

function whySavedLater({ cluster }: Pass, { leader }: Assignment): string {
  return cluster.brokers.get(leader)?.shutdown === undefined
    ? `the check of ${leader} fails, so it keeps the shard until it can save its keys`
    : `${leader} is stopping, and saves other shards first`;
}
