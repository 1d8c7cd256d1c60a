import { awaitedBrokers, waitsForDisks } from '../../../command/index.ts';
import type { StateView } from '../../../state/index.ts';
import { firstOf } from '../../../platform/text/lists.ts';
import type { Finding } from './table.ts';

/** Returns a failing check while shards wait for the disks of brokers after a restore. */
export function restoreChecks(state: StateView): Finding[] {
  if (state.origin.restore === undefined) return [];
  const shards = state.assignments.list().flatMap((row) => (waitsForDisks(row) ? [row.shard] : []));
  if (shards.length === 0) return [];
  const awaited = awaitedBrokers(state);
  const why =
    awaited.length > 0
      ? `${firstOf(awaited)} may have newer copies: start each, or run \`evenkeel broker evict\` for one whose disk is lost`
      : 'their brokers are still reporting, or no copy in use has their records';
  const detail =
    `shards wait since the restore (${firstOf(shards.sort())}): ${why}. ` +
    '`evenkeel shard adopt` lets one go on with the copy that you choose';
  return [{ name: 'restore', ok: false, detail }];
}
