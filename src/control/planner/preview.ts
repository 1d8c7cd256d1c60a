import { plan } from '../../../placement/plan/index.ts';
import {
  resourceKey,
  splitShard,
  withAim,
  findZoneRisks,
  type Reports,
  type PlacementSnapshot,
} from '../../../placement/model/index.ts';
import type { Intent, Preview } from '../../node/index.ts';

/** Computes the layout that the cluster would get after some changes, without writing them. */
export function previewLayout(snapshot: PlacementSnapshot, reports: Reports, intent: Intent): Preview {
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
  // `settleMs` is 0, because a new cluster would otherwise wait for more brokers, and the preview would say
  // nothing about new shards.
  const facts = { policy: { ...policy, settleMs: 0 }, layout: null, events: [] };
  const made = plan({ ...snapshot, ...rows, ...facts }, reports);
  const unplaceable = new Map<string, Preview['unplaceable'][number]>();
  for (const row of made.unplaceable) {
    const key = `${splitShard(row.shard).resource} ${row.reason}`;
    const first = unplaceable.get(key) ?? { ...row, count: 0 };
    unplaceable.set(key, { ...first, count: first.count + 1 });
  }
  const zoneRisks = findZoneRisks(snapshot, rows, made.moves);
  return {
    layout: made.layout,
    unplaceable: [...unplaceable.values()],
    conflicts: made.conflicts,
    ...(zoneRisks.length > 0 && { zoneRisks }),
  };
}
