import {
  compareStrings,
  hasWorkerLabel,
  isLive,
  LabelIndex,
  mayHold,
  resourceKey,
  splitShard,
  type Resource,
} from '../../placement/model/index.ts';
import { inSlices } from '../platform/slices.ts';
import { perRevisionInSlices } from './per-revision.ts';

/** How well a resource keeps its constraints and leader zones. */
export interface RulesRow {
  readonly resource: string;
  /**
   * How many more live brokers would have to meet the resource's constraints to hold all its copies. A
   * service without workers lacks none.
   */
  readonly brokersLacking: number;
  /** How many copies are on brokers that do not meet the resource's constraints. */
  readonly misplaced: number;
  /** How many shards are led outside the resource's first leader zone. */
  readonly ledElsewhere: number;
}

interface Tally {
  readonly rules: Resource;
  readonly firstZone: string | undefined;
  readonly row: { -readonly [K in keyof RulesRow]: RulesRow[K] };
}

/** Returns a row for each resource with constraints or leader zones, sorted by key. */
export const countRules = perRevisionInSlices(async (state, clock): Promise<RulesRow[]> => {
  const { policy } = state;
  const firstZoneOf = ({ leaderZones }: Resource): string | undefined =>
    (leaderZones ?? policy.leaderZones)?.[0];
  const ruled = [...state.resources.values()].filter(
    (each) => (each.constraints ?? firstZoneOf(each)) !== undefined,
  );
  if (ruled.length === 0) return [];
  const brokers = new Map(state.brokers);
  const assignments = state.assignments.list();
  const live = new LabelIndex([...brokers.values()].filter(isLive));
  const tallies = new Map<string, Tally>();
  const add = (rules: Resource): void => {
    const fitting = rules.constraints ? live.fitting(rules).length : Infinity;
    const resource = resourceKey(rules);
    const isUnused = fitting === 0 && hasWorkerLabel(rules.constraints?.brokers);
    const brokersLacking = isUnused ? 0 : Math.max(0, rules.replicationFactor - fitting);
    tallies.set(resource, {
      rules,
      firstZone: firstZoneOf(rules),
      row: { resource, brokersLacking, misplaced: 0, ledElsewhere: 0 },
    });
  };
  await inSlices(ruled, clock, add);
  await inSlices(assignments, clock, ({ shard, leader, replicas }) => {
    const tally = tallies.get(splitShard(shard).resource);
    if (tally === undefined) return;
    const { rules, firstZone, row } = tally;
    row.misplaced += replicas
      .flatMap((id) => brokers.get(id) ?? [])
      .filter((broker) => !mayHold(broker, rules)).length;
    if (firstZone !== undefined && brokers.get(leader)?.zone !== firstZone) row.ledElsewhere += 1;
  });
  return [...tallies.values()].map(({ row }) => row).sort((a, b) => compareStrings(a.resource, b.resource));
});
