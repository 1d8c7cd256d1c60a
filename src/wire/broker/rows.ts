import {
  assignmentRow,
  brokerRow,
  resourceKey,
  splitShard,
  type Resource,
} from '../../../placement/model/index.ts';
import { ADOPTED } from '../../command/index.ts';
import type {
  WatchedAssignment,
  WatchedBroker,
  WatchedChange,
  WatchedResource,
} from '../../protocol/index.ts';
import {
  resourceWithId,
  shardIdOf,
  type AssignmentRow,
  type BrokerRow,
  type StateView,
} from '../../state/index.ts';
import type { WatchedRowChange } from '../../watch/index.ts';

export function watchedBroker(row: BrokerRow): WatchedBroker {
  const { addresses, labels, storeId } = row;
  return { ...brokerRow(row), addresses, labels, storeId };
}

export function watchedResource(row: Resource): WatchedResource {
  return { key: resourceKey(row), shards: row.shards };
}

export function watchedAssignment(row: AssignmentRow, state: StateView): WatchedAssignment {
  const shard = shardIdOf(row);
  const resource = resourceWithId(state, splitShard(shard).resource);
  const { load: _load, sizeBytes: _sizeBytes, ...fields } = assignmentRow(row);
  return {
    ...fields,
    ...(shard !== row.shard && { shard, name: row.shard }),
    resourceRevision: resource?.createdRevision ?? null,
    ...(resource?.minInSync !== undefined && { minInSync: resource.minInSync }),
    ...(row.state === 'assigning' && row.decision?.rule === ADOPTED && { adopted: true }),
  };
}

/** Returns a change in the form in which brokers get it. */
export function watchedChange(change: WatchedRowChange, state: StateView): WatchedChange {
  switch (change.kind) {
    case 'assignment':
      return { kind: 'assignment', assignment: watchedAssignment(change.assignment, state) };
    case 'broker':
      return { kind: 'broker', broker: watchedBroker(change.broker) };
    case 'removed':
      return { kind: 'removed', shard: shardIdOf(change.previous) };
    case 'brokerRemoved':
      return { kind: 'brokerRemoved', id: change.id };
    case 'resource':
      return { kind: 'resource', resource: watchedResource(change.resource) };
    case 'resourceRemoved':
      return { kind: 'resourceRemoved', key: change.resource };
  }
}
