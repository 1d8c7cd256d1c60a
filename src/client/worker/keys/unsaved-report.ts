import { MAX_UNSERVED_SHARDS, type UnsavedMessage } from '../../../protocol/index.ts';
import { firstLineOf } from '../../session/unserved-report.ts';
import type { PendingSaves } from './key-scope.ts';

/**
 * Returns what a heartbeat says about the shards whose keys are still to be saved, or `null` if there are
 * none.
 *
 * @param mayKeepShards `false` for a worker that must exit. It reports no shard as stuck, so that its
 * hand-overs go on until its time is over.
 */
export function unsavedReport(
  shards: Iterable<readonly [id: string, saves: PendingSaves]>,
  mayKeepShards: boolean,
): UnsavedMessage | null {
  const report = { saving: [] as string[], stuck: [] as string[], stuckKeys: 0 };
  let error: string | null = null;
  for (const [id, saves] of shards) {
    const isStuck = saves.isStuck && mayKeepShards;
    const ids = isStuck ? report.stuck : report.saving;
    if (ids.length < MAX_UNSERVED_SHARDS) ids.push(id);
    if (!isStuck) continue;
    report.stuckKeys += saves.keys;
    error ??= saves.error;
  }
  if (report.saving.length + report.stuck.length === 0) return null;
  return { ...report, ...(error !== null && { error: firstLineOf(error) }) };
}
