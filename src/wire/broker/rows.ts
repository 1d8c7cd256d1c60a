import {
  assignmentFields,
  brokerRow,
  inOrder,
  isService,
  resourceKey,
  splitShard,
  type Resource,
} from '../../../placement/model/index.ts';
import { ADOPTED, MAX_KEPT_COUNTER } from '../../command/index.ts';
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

type Writable<T> = { -readonly [K in keyof T]: T[K] };

const { load: _load, sizeBytes: _sizeBytes, ...watchedFields } = assignmentFields;
const withoutMeasures = inOrder(watchedFields);

export function watchedBroker(row: BrokerRow): WatchedBroker {
  const { addresses, labels, storeId, kept } = row;
  return { ...brokerRow(row), addresses, labels, storeId, ...(kept && { kept }) };
}

export function watchedResource(row: Resource): WatchedResource {
  return { key: resourceKey(row), shards: row.shards };
}

export function watchedAssignment(row: AssignmentRow, state: StateView): WatchedAssignment {
  const shard = shardIdOf(row);
  const resource = resourceWithId(state, splitShard(shard).resource);
  // The row is filled field by field, because V8 is several times slower at spreading a row and adding to it.
  const watched = withoutMeasures(row) as Writable<WatchedAssignment>;
  if (shard !== row.shard) Object.assign(watched, { shard, name: row.shard });
  watched.resourceRevision = resource?.createdRevision ?? null;
  if (resource?.minInSync !== undefined) watched.minInSync = resource.minInSync;
  if (resource?.durable === false && !isService(resource)) watched.durable = false;
  if (resource?.exclusive === false) watched.exclusive = false;
  if (row.state === 'assigning' && row.decision?.rule === ADOPTED) watched.adopted = true;
  const { resumed } = row;
  // A rebuild from an export does not know the end, and stores the highest one.
  if (resumed?.epoch === row.epoch && resumed.end < MAX_KEPT_COUNTER)
    watched.resumedAt = { lastEpoch: resumed.lastEpoch, end: resumed.end };
  return watched;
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
