import { addTo, compareStrings, hasWorkerLabel, mayHold, splitShard } from '../../placement/model/index.ts';
import { inSlices } from '../platform/slices.ts';
import type { ResourceRow } from '../state/index.ts';
import { perRevision } from './per-revision.ts';
import { runningCount, type Rows } from './running-count.ts';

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

function firstZoneOf({ leaderZones }: ResourceRow, { pools }: Rows): string | undefined {
  return (leaderZones ?? pools.policy.leaderZones)?.[0];
}

function hasRules(resource: ResourceRow, rows: Rows): boolean {
  return (resource.constraints ?? firstZoneOf(resource, rows)) !== undefined;
}

const running = runningCount(() => {
  const misplaced = new Map<string, number>();
  const ledElsewhere = new Map<string, number>();
  return {
    misplaced,
    ledElsewhere,
    count({ shard, leader, replicas }, by, rows) {
      const key = splitShard(shard).resource;
      const resource = rows.resources.get(key);
      if (resource === undefined || !hasRules(resource, rows)) return;
      for (const id of replicas) {
        const broker = rows.brokers.get(id);
        if (broker !== undefined && !mayHold(broker, resource)) addTo(misplaced, key, by);
      }
      const firstZone = firstZoneOf(resource, rows);
      if (firstZone !== undefined && rows.brokers.get(leader)?.zone !== firstZone)
        addTo(ledElsewhere, key, by);
    },
  };
});

/** Returns a row for each resource with constraints or leader zones, sorted by key. */
export const countRules = perRevision((state, clock): Promise<RulesRow[]> =>
  running(state, clock, async ({ misplaced, ledElsewhere }, rows) => {
    const found: RulesRow[] = [];
    await inSlices([...rows.resources.keys()], clock, (key) => {
      const resource = rows.resources.get(key)!;
      if (!hasRules(resource, rows)) return;
      const fitting = resource.constraints ? rows.pools.of(resource).liveList.length : Infinity;
      const isUnused = fitting === 0 && hasWorkerLabel(resource.constraints?.brokers);
      found.push({
        resource: key,
        brokersLacking: isUnused ? 0 : Math.max(0, resource.replicationFactor - fitting),
        misplaced: misplaced.get(key) ?? 0,
        ledElsewhere: ledElsewhere.get(key) ?? 0,
      });
    });
    return found.sort((a, b) => compareStrings(a.resource, b.resource));
  }),
);
