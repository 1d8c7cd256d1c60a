import { LoadCount, type LoadRatios } from '../../placement/layout/index.ts';
import {
  addTo,
  compareShards,
  compareStrings,
  entryOf,
  policyInForce,
  splitShard,
} from '../../placement/model/index.ts';
import type { Clock } from '../platform/clock.ts';
import { inSlices } from '../platform/slices.ts';
import type { AssignmentRow } from '../state/index.ts';
import { perRevision } from './per-revision.ts';
import { runningCount, type Rows } from './running-count.ts';

const MAX_HOTTEST = 10;
/** A broker counts as overloaded at this multiple of its fair share. */
const FAR_ABOVE = 1.25;
/**
 * An overloaded broker's shards must also be hotter on average than another broker's, by this factor.
 * Otherwise it merely leads more of them.
 */
const HOTTER = 1.1;

/** A shard with its load. */
export interface LoadedShard {
  readonly shard: string;
  readonly leader: string;
  readonly load: number;
  readonly sizeBytes: number | null;
}

/** The loads and sizes in the replicated state, added up. A shard without a value counts as 0. */
export interface LoadFigures {
  readonly tolerance: number | null;
  /** How many shards have a load. */
  readonly measuredShards: number;
  /** The load of each resource on each leader. Sums of 0 are left out. */
  readonly resources: Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** The brokers that are live or have a copy, sorted by id. `sizeBytes` counts all copies on the broker. */
  readonly brokers: readonly (LoadRatios['brokers'][number] & {
    readonly sizeBytes: number;
    readonly overloaded: boolean;
  })[];
  readonly busiest: LoadRatios['busiest'] | null;
  readonly hottest: readonly LoadedShard[];
  readonly tooHot: LoadRatios['tooHot'];
}

/** The whole numbers among the figures. Loads are added up anew, since fractions cannot be taken back exactly. */
class WholeCounts {
  readonly leaderships = new Map<string, number>();
  readonly copies = new Map<string, number>();
  readonly bytes = new Map<string, number>();
  measuredShards = 0;

  count({ leader, replicas, load, sizeBytes = 0 }: AssignmentRow, by: 1 | -1): void {
    addTo(this.leaderships, leader, by);
    for (const id of replicas) {
      addTo(this.copies, id, by);
      addTo(this.bytes, id, by * sizeBytes);
    }
    if (load !== undefined) this.measuredShards += by;
  }
}

const running = runningCount(() => new WholeCounts());

/** Adds up load by resource and broker, and compares each broker with its bound, as the planner does. */
export const sumShardLoad = perRevision((state, clock) =>
  running(state, clock, (counts, rows) => sumLoads(counts, rows, clock)),
);

async function sumLoads(
  { leaderships, copies, bytes, measuredShards }: WholeCounts,
  { pools, resources, assignments }: Rows,
  clock: Clock,
): Promise<LoadFigures> {
  const { policy } = pools;
  const shown = pools.brokers.rows.filter(({ id, lifecycle }) => lifecycle === 'live' || copies.has(id));
  const count = new LoadCount(pools, resources);
  const byResource = new Map<string, Map<string, number>>();
  const led = new Map<string, number>();
  const hottest: LoadedShard[] = [];
  await inSlices(
    measuredShards > 0 ? assignments : [],
    clock,
    ({ shard, leader, load, sizeBytes = null }) => {
      if (!load) return;
      addTo(
        entryOf(byResource, splitShard(shard).resource, () => new Map<string, number>()),
        leader,
        load,
      );
      addTo(led, leader, load);
      const row = { shard, leader, load, sizeBytes };
      count.add(row);
      keepHottest(hottest, row);
    },
  );
  const ratios = count.ratios();
  const bounds = new Map(ratios?.brokers.map((row) => [row.broker, row]));
  const perShard = (id: string): number => (led.get(id) ?? 0) / (leaderships.get(id) ?? NaN);
  const coolest = leaderships.keys().reduce((least, id) => Math.min(least, perShard(id)), Infinity);
  const isOverloaded = (id: string): boolean =>
    (led.get(id) ?? 0) >= FAR_ABOVE * (bounds.get(id)?.fairShare ?? Infinity) &&
    (perShard(id) > HOTTER * coolest || leaderships.size === 1);
  const sums: Record<string, Record<string, number>> = {};
  await inSlices([...byResource.keys()].sort(compareStrings), clock, (key) => {
    sums[key] = Object.fromEntries(byResource.get(key)!);
  });
  return {
    tolerance: policyInForce(policy).loadTolerance,
    measuredShards,
    resources: sums,
    brokers: shown.map(({ id }) => ({
      broker: id,
      load: led.get(id) ?? 0,
      bound: bounds.get(id)?.bound ?? null,
      ratio: bounds.get(id)?.ratio ?? null,
      fairShare: bounds.get(id)?.fairShare ?? null,
      overloaded: isOverloaded(id),
      sizeBytes: bytes.get(id) ?? 0,
    })),
    busiest: ratios?.busiest ?? null,
    hottest,
    tooHot: ratios?.tooHot ?? [],
  };
}

function keepHottest(hottest: LoadedShard[], row: LoadedShard): void {
  const last = hottest[MAX_HOTTEST - 1];
  if (last !== undefined && hotterFirst(row, last) > 0) return;
  hottest.push(row);
  hottest.sort(hotterFirst).splice(MAX_HOTTEST);
}

function hotterFirst(a: LoadedShard, b: LoadedShard): number {
  return b.load - a.load || compareShards(a.shard, b.shard);
}
