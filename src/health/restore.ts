import { awaitedBrokers } from '../command/index.ts';
import type { Concerns } from '../node/index.ts';
import { waitsForDisks, type StateView } from '../state/index.ts';
import { firstOf } from '../platform/text/lists.ts';
import { durationText } from '../views/index.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

/**
 * Returns a failing check while shards wait for the disks of brokers after a restore.
 *
 * @param mute the brokers that were asked for their inventory and have sent none
 */
export function restoreChecks(state: StateView, mute: readonly string[] = []): Finding[] {
  if (state.origin.restore === undefined) return [];
  const shards = state.assignments.list().flatMap((row) => (waitsForDisks(row) ? [row.shard] : []));
  const awaited = awaitedBrokers(state);
  if (shards.length + mute.length === 0) return [];
  const absent = awaited.filter((id) => !mute.includes(id));
  const reasons = [
    ...(mute.length > 0
      ? [`${firstOf(mute)} called without an inventory: each must send one (docs/spec/protocol.md)`]
      : []),
    ...(absent.length > 0 ? [absentText(absent)] : []),
  ];
  const why = reasons.join('. ') || 'their brokers are still reporting, or no copy in use has their records';
  const detail =
    shards.length === 0
      ? `brokers have not returned since the restore: ${why}`
      : `shards wait since the restore (${firstOf(shards.sort())}): ${why}. ` +
        '`evenkeel shard adopt` lets one shard go on with the copy that you choose';
  const facts = [
    fact('restore_unfinished', { shards: shards.length }),
    ...[...mute, ...absent].map((broker) => fact('broker_awaited', { broker })),
  ];
  return [{ name: 'restore', ok: false, detail, facts }];
}

/**
 * While a restored cluster still lets no broker in, this replaces the advice about absent brokers with the
 * advice to wait. Those brokers may well be running.
 */
export function withRestoreWait(
  findings: readonly Finding[],
  concerns: Concerns | string,
): readonly Finding[] {
  if (typeof concerns === 'string' || concerns.admitsInMs === undefined) return findings;
  const detail =
    `the cluster was just restored, and lets brokers and workers in after ${durationText(concerns.admitsInMs)}, ` +
    'when old leases have ended: wait for that before you act on other findings';
  const facts = findings.find(({ name }) => name === 'restore')?.facts ?? [
    fact('restore_unfinished', { shards: 0 }),
  ];
  return [
    { name: 'restore', ok: false, detail, facts },
    ...findings.filter(({ name }) => name !== 'restore'),
  ];
}

function absentText(brokers: readonly string[]): string {
  return (
    `${firstOf(brokers)} may have newer copies: start each, or run \`evenkeel broker evict\` for one whose disk is lost. ` +
    'If one runs already, read its log: the backup may lack its token'
  );
}
