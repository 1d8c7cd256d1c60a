import { compareShards, entryOf, splitShard, type ZonePolicy } from '../../placement/model/index.ts';
import { inSlices } from '../platform/slices.ts';
import type { AssignmentRow, ResourceRow } from '../state/index.ts';
import { perRevision } from './per-revision.ts';
import { runningCount, type Rows } from './running-count.ts';

/** The shards that break one zone policy. */
export interface ZoneBreach {
  readonly policy: ZonePolicy;
  readonly shards: number;
  /** The first of those shards, and the zone that has most of its copies. */
  readonly first: {
    readonly shard: string;
    readonly zone: string;
    readonly inZone: number;
    readonly copies: number;
  };
}

/** The shards of one resource that have two copies in some zone, by the number of zones that they span. */
type Doubled = Map<number, Map<string, ZoneBreach['first']>>;

/** Returns a resource's zone policy, or `null` if it has no rule to break. */
function strictPolicyOf({ zonePolicy, replicationFactor }: ResourceRow, { pools }: Rows): ZonePolicy | null {
  const policy = zonePolicy ?? pools.policy.zonePolicy;
  return policy === 'broker' || replicationFactor === 1 ? null : policy;
}

const runningDoubles = runningCount(() => {
  const byResource = new Map<string, Doubled>();
  return {
    byResource,
    count(row, by, rows) {
      const key = splitShard(row.shard).resource;
      const resource = rows.resources.get(key);
      if (resource === undefined || strictPolicyOf(resource, rows) === null) return;
      const zones = presentCopies(row).map((id) => rows.brokers.get(id)?.zone);
      const named = zones.filter((zone) => typeof zone === 'string');
      const distinct = [...new Set(named)];
      // A shard whose named zones all differ breaks no rule, since a broker without a zone counts as its own
      // zone.
      if (distinct.length === named.length) return;
      const counts = distinct.map((zone) => named.filter((each) => each === zone).length);
      const inZone = Math.max(...counts);
      if (strictPolicyOf(resource, rows) === 'majority' && 2 * inZone < resource.replicationFactor) return;
      const span = zones.length - named.length + distinct.length;
      const doubled = entryOf(byResource, key, (): Doubled => new Map());
      const shards = entryOf(doubled, span, () => new Map<string, ZoneBreach['first']>());
      const { shard } = row;
      if (by > 0)
        shards.set(shard, { shard, zone: distinct[counts.indexOf(inZone)]!, inZone, copies: zones.length });
      else shards.delete(shard);
      if (shards.size === 0) doubled.delete(span);
      if (doubled.size === 0) byResource.delete(key);
    },
  };
});

/**
 * Finds the shards that break the zone policy `majority` or `zone`. Returns `null` if no resource with several copies
 * has either. `majority` applies whatever zones exist, while `zone` asks only for the zones that have a live broker.
 */
export const findZoneBreaches = perRevision((state, clock): Promise<ZoneBreach[] | null> =>
  runningDoubles(state, clock, async ({ byResource }, rows) => {
    if (rows.resources.values().every((resource) => strictPolicyOf(resource, rows) === null)) return null;
    const breaches = new Map<ZonePolicy, ZoneBreach>();
    const broken: { policy: ZonePolicy; first: ZoneBreach['first'] }[] = [];
    await inSlices([...byResource], clock, ([key, doubled]) => {
      const resource = rows.resources.get(key)!;
      const policy = strictPolicyOf(resource, rows)!;
      const zones = Math.min(resource.replicationFactor, rows.pools.of(resource).zones.length);
      for (const [span, shards] of doubled)
        if (policy === 'majority' || span < zones)
          for (const first of shards.values()) broken.push({ policy, first });
    });
    await inSlices(broken, clock, ({ policy, first }) => {
      const before = breaches.get(policy);
      const isLater = before !== undefined && compareShards(before.first.shard, first.shard) < 0;
      breaches.set(policy, {
        policy,
        shards: (before?.shards ?? 0) + 1,
        first: isLater ? before.first : first,
      });
    });
    return [...breaches.values()].sort((a, b) => compareShards(a.first.shard, b.first.shard));
  }),
);

/**
 * Returns the copies that count for the zone policy. A copy that replaces another counts only once its move
 * has finished.
 */
function presentCopies({ replicas, move }: AssignmentRow): readonly string[] {
  return move === null || move.drops === null ? replicas : replicas.filter((id) => id !== move.to);
}
