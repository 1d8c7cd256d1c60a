import { hashOfKey } from '../../../platform/text/credentials.ts';
import { MAX_UNSERVED_SHARDS, type UnsavedMessage } from '../../../protocol/index.ts';
import { reportedErrorOf } from '../../session/unserved-report.ts';
import type { SaveRecord } from '../save-record.ts';
import type { PendingSaves } from './key-scope.ts';

/**
 * Returns what a heartbeat says about the shards whose keys are still to be saved, or `null` if there are none.
 *
 * @param later The shards that must stay for now: a stopping worker saves first, or the worker's `check` fails.
 */
export function unsavedReport(
  shards: Iterable<readonly [id: string, saves: PendingSaves]>,
  later: Iterable<string>,
  { isUnproven }: SaveRecord,
): UnsavedMessage | null {
  const report = { saving: [] as string[], stuck: [] as string[], stuckKeys: 0 };
  let example: PendingSaves | null = null;
  for (const [id, saves] of shards) {
    const { isStuck } = saves;
    const ids = isStuck ? report.stuck : report.saving;
    if (ids.length < MAX_UNSERVED_SHARDS) ids.push(id);
    if (!isStuck) continue;
    report.stuckKeys += saves.keys;
    example ??= saves;
  }
  const waiting = [...later].slice(0, MAX_UNSERVED_SHARDS);
  if (report.saving.length + report.stuck.length + waiting.length === 0) return null;
  return {
    ...report,
    ...(waiting.length > 0 && { later: waiting }),
    ...(example && {
      key: hashOfKey(example.key),
      error: example.failure
        ? reportedErrorOf(example.failure.cause, example.key)
        : 'the save has not returned',
    }),
    ...(example && isUnproven && { isUnproven }),
  };
}
