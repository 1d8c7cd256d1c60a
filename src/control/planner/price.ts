import { plan } from '../../../placement/index.ts';
import {
  resourceKey,
  splitShard,
  withAim,
  type Reports,
  type PlacementSnapshot,
} from '../../../placement/model/index.ts';
import type { Intent, Preview } from '../../node/index.ts';

/** Lays the cluster out as it would be after changes that are not written. */
export function priceOf(snapshot: PlacementSnapshot, reports: Reports, intent: Intent): Preview {
  const { changes = [], policy = snapshot.policy, broker } = intent;
  const resources = new Map(snapshot.resources.map((row) => [resourceKey(row), row]));
  for (const { resource, after } of changes) {
    if (after === null) resources.delete(resource);
    else resources.set(resource, after);
  }
  const rows = {
    brokers: snapshot.brokers.map((row) => (row.id === broker?.id ? broker : row)),
    resources: [...resources.values()],
    assignments: snapshot.assignments
      .filter(({ shard }) => resources.has(splitShard(shard).resource))
      .map((row) => withAim(row, undefined)),
  };
  // A new cluster would otherwise wait for more brokers, and say nothing about new shards.
  const facts = { policy: { ...policy, settleMs: 0 }, layout: null, events: [] };
  const made = plan({ ...snapshot, ...rows, ...facts }, reports);
  const unplaceable = new Map<string, Preview['unplaceable'][number]>();
  for (const row of made.unplaceable) {
    const key = `${splitShard(row.shard).resource} ${row.reason}`;
    const first = unplaceable.get(key) ?? { ...row, count: 0 };
    unplaceable.set(key, { ...first, count: first.count + 1 });
  }
  return { layout: made.layout, unplaceable: [...unplaceable.values()], conflicts: made.conflicts };
}
