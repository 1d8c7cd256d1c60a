import { addressOf, hasFailed } from '../../../placement/model/shard/copy-facts.ts';
import { isServing } from '../../../placement/model/broker/broker.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import type { BrokerView } from '../session/broker-view.ts';
import type { Peer } from './copy.ts';
import type { Entry } from './directory.ts';

/** What a copy has to be. Two roles with the same `key` need no call of the engine between them. */
export type Role = { readonly key: string } & (
  | { readonly kind: 'standBy' | 'drop' }
  | { readonly kind: 'lead'; readonly row: WatchedAssignment }
  | { readonly kind: 'follow'; readonly row: WatchedAssignment; readonly leader: Peer }
);

export const STAND_BY: Role = { kind: 'standBy', key: 'stands by' };
export const DROP: Role = { kind: 'drop', key: 'is dropped' };

export function peerOf(row: WatchedAssignment, { brokers }: BrokerView, broker: string): Peer | undefined {
  const address = addressOf(row, broker);
  return address === undefined ? undefined : { broker, address, name: brokers.get(broker)?.storeId ?? '' };
}

/** Returns the row of a copy, unless the view is outdated, or the copy belongs to a resource that was deleted. */
export function rowOf(
  client: BrokerClient,
  { shard, resourceRevision }: Entry,
): WatchedAssignment | undefined {
  const row = client.isViewCurrent ? client.view.assignments.get(shard) : undefined;
  return row?.resourceRevision === resourceRevision ? row : undefined;
}

/**
 * Returns the role that the cluster gives a copy at this moment. A copy follows only a leader that has confirmed the shard, since
 * an engine may throw its data away for those of the leader, and a leader confirms only once it has compared.
 */
export function roleOf(client: BrokerClient, self: string, copy: Entry): Role {
  const { view, isViewCurrent } = client;
  // The row of a deleted resource is about to be removed.
  if (!isViewCurrent || view.assignments.get(copy.shard)?.resourceRevision === null) return STAND_BY;
  const row = rowOf(client, copy);
  if (row === undefined) return DROP;
  if (!row.inSync.includes(row.leader) || hasFailed(row, row.leader)) return STAND_BY;
  if (row.leader === self) return client.hasLease() ? { kind: 'lead', key: 'leads', row } : STAND_BY;
  const leader = peerOf(row, view, row.leader);
  const broker = view.brokers.get(row.leader);
  if (row.state === 'assigning' || leader === undefined || !isServing(broker)) return STAND_BY;
  return {
    kind: 'follow',
    key: `follows ${row.leader} (${broker?.incarnation}) at ${leader.address}`,
    row,
    leader,
  };
}
