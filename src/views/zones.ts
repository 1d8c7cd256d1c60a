import {
  compareShards,
  isLive,
  LabelIndex,
  splitShard,
  type Resource,
  type ZonePolicy,
} from '../../placement/model/index.ts';
import type { AssignmentRow } from '../state/index.ts';
import { inSlices } from '../platform/slices.ts';
import { perRevisionInSlices } from './per-revision.ts';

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

/**
 * Finds the shards that break the zone policy `majority` or `zone`. Returns `null` if no resource with several copies
 * has either.
 */
export const findZoneBreaches = perRevisionInSlices(async (state, clock): Promise<ZoneBreach[] | null> => {
  const { zonePolicy: usual } = state.policy;
  const zoned = [...state.resources].filter(
    ([, { zonePolicy, replicationFactor }]) => (zonePolicy ?? usual) !== 'broker' && replicationFactor > 1,
  );
  if (zoned.length === 0) return null;
  const brokers = new Map(state.brokers);
  const assignments = state.assignments.list();
  const live = new LabelIndex([...brokers.values()].filter(isLive));
  const rules = new Map<string, Rule>();
  await inSlices(zoned, clock, ([key, resource]) =>
    rules.set(key, ruleOf(resource, resource.zonePolicy ?? usual, live)),
  );
  const breaches = new Map<ZonePolicy, ZoneBreach>();
  await inSlices(assignments, clock, (row) => {
    const rule = rules.get(splitShard(row.shard).resource);
    if (rule === undefined) return;
    const zones = presentCopies(row).map((id) => brokers.get(id)?.zone);
    const named = zones.filter((zone) => typeof zone === 'string');
    const distinct = [...new Set(named)];
    // A shard whose named zones all differ breaks no rule, since a broker without a zone counts as its own
    // zone.
    if (distinct.length === named.length) return;
    const counts = distinct.map((zone) => named.filter((each) => each === zone).length);
    const inZone = Math.max(...counts);
    const span = zones.length - named.length + distinct.length;
    if (inZone <= rule.mostInZone && span >= Math.min(rule.span, zones.length)) return;
    const { policy } = rule;
    const before = breaches.get(policy);
    const first =
      before !== undefined && compareShards(before.first.shard, row.shard) < 0
        ? before.first
        : { shard: row.shard, zone: distinct[counts.indexOf(inZone)] ?? '', inZone, copies: zones.length };
    breaches.set(policy, { policy, shards: (before?.shards ?? 0) + 1, first });
  });
  return [...breaches.values()];
});

interface Rule {
  readonly policy: ZonePolicy;
  readonly mostInZone: number;
  /** The fewest zones that a shard must span. */
  readonly span: number;
}

/**
 * Returns the limits that a zone policy sets for a resource. `majority` applies whatever zones exist, while
 * `zone` asks only for the zones that have a live broker.
 */
function ruleOf(resource: Resource, policy: ZonePolicy, live: LabelIndex): Rule {
  const { replicationFactor } = resource;
  if (policy === 'majority') return { policy, mostInZone: Math.floor((replicationFactor - 1) / 2), span: 1 };
  const zones = live.fitting(resource).map(({ id, zone }) => zone ?? `/${id}`);
  return { policy, mostInZone: Infinity, span: Math.min(replicationFactor, new Set(zones).size) };
}

/**
 * Returns the copies that count for the zone policy. A copy that replaces another counts only once its move
 * has finished.
 */
function presentCopies({ replicas, move }: AssignmentRow): readonly string[] {
  return move === null || move.drops === null ? replicas : replicas.filter((id) => id !== move.to);
}
