import { LoadCount, type LoadRatios } from '../../placement/layout/index.ts';
import { compareShards, compareStrings, policyInForce } from '../../placement/model/index.ts';
import { inSlices } from '../platform/slices.ts';
import { perRevisionInSlices } from './per-revision.ts';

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

/** Adds up load by resource and broker, and compares each broker with its bound, as the planner does. */
export const sumShardLoad = perRevisionInSlices(async (state, clock): Promise<LoadFigures> => {
  const { policy } = state;
  const brokers = [...state.brokers.values()].sort((a, b) => compareStrings(a.id, b.id));
  const shown = brokers.filter(({ id, lifecycle }) => lifecycle === 'live' || state.copies.has(id));
  const count = new LoadCount({ brokers, resources: state.resources.values(), policy });
  const byResource = new Map<string, Map<string, number>>();
  const led = new Map<string, number>();
  const leaderships = new Map<string, number>();
  const bytes = new Map<string, number>();
  const hottest: LoadedShard[] = [];
  let measuredShards = 0;
  await inSlices(state.assignments.list(), clock, ({ shard, leader, replicas, load, sizeBytes = null }) => {
    if (sizeBytes !== null) for (const id of replicas) add(bytes, id, sizeBytes);
    add(leaderships, leader, 1);
    if (load !== undefined) measuredShards++;
    if (!load) return;
    const resource = shard.slice(0, shard.lastIndexOf('/'));
    const sums = byResource.get(resource) ?? new Map<string, number>();
    byResource.set(resource, sums);
    add(sums, leader, load);
    add(led, leader, load);
    const row = { shard, leader, load, sizeBytes };
    count.add(row);
    keepHottest(hottest, row);
  });
  const ratios = count.ratios();
  const bounds = new Map(ratios?.brokers.map((row) => [row.broker, row]));
  const perShard = (id: string): number => (led.get(id) ?? 0) / (leaderships.get(id) ?? NaN);
  const coolest = [...leaderships.keys()].reduce((least, id) => Math.min(least, perShard(id)), Infinity);
  const isOverloaded = (id: string): boolean =>
    (led.get(id) ?? 0) >= FAR_ABOVE * (bounds.get(id)?.fairShare ?? Infinity) &&
    (perShard(id) > HOTTER * coolest || leaderships.size === 1);
  const sorted = [...byResource].sort(([a], [b]) => compareStrings(a, b));
  return {
    tolerance: policyInForce(policy).loadTolerance,
    measuredShards,
    resources: Object.fromEntries(sorted.map(([key, sums]) => [key, Object.fromEntries(sums)])),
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
});

function add(sums: Map<string, number>, key: string, amount: number): void {
  sums.set(key, (sums.get(key) ?? 0) + amount);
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
