import { toleranceToRatio, measureLoadRatios } from '../../../placement/layout/index.ts';
import {
  DEFAULT_POLICY,
  MAX_SIZE_BYTES,
  shardKey,
  splitShard,
  type Measures,
} from '../../../placement/model/index.ts';
import { nameOf, type Loads, type Note, type Partition, type Sizes } from '../model.ts';
import { invalid, noteOn } from '../words.ts';
import { toBroker, resourceOf } from './planner.ts';

/** How far a broker's load may be above its bound by default, in percent. */
export const DEFAULT_LOAD_TOLERANCE = 5;

/** What is known about partitions besides their replicas. */
export interface Measured {
  readonly sizes?: Sizes | undefined;
  readonly loads?: Loads | undefined;
  /** How far a broker's load may be above its bound, in percent. It has no effect without `loads`. */
  readonly loadTolerance?: number | undefined;
}

/** The load on the preferred leaders. */
export interface KafkaLoad {
  readonly byBroker: ReadonlyMap<number, number>;
  /** The busiest broker's load divided by its bound. */
  readonly ratio: number;
  /** The notes are computed on request, because they look up every partition and a caller may show none. */
  readonly notes: () => Note[];
}

export function measuresOf(partition: Partition, { sizes, loads }: Measured): Measures {
  const name = nameOf(partition);
  const load = loads?.get(name);
  const size = sizes?.get(name) ?? -1;
  return {
    ...(load !== undefined && { load }),
    ...(size >= 0 && { sizeBytes: Math.min(Math.round(size), MAX_SIZE_BYTES) }),
  };
}

/**
 * Checks that the loads belong to this cluster.
 * @throws EvenkeelError `invalid_argument` if no partition has a load
 */
export function checkLoads(partitions: readonly Partition[], loads: Loads): void {
  if (partitions.some((each) => (loads.get(nameOf(each)) ?? 0) > 0)) return;
  throw invalid('--load has a rate above 0 for no partition of --topics: are both from one cluster?');
}

/**
 * Sums the load on each preferred leader, and compares the brokers in `among`. Returns `null` if no loads
 * were given.
 */
export function measureLoad(
  partitions: readonly Partition[],
  among: readonly number[],
  { loads, loadTolerance = DEFAULT_LOAD_TOLERANCE }: Measured,
): KafkaLoad | null {
  if (loads === undefined) return null;
  const names = partitions.map(nameOf);
  const resource = resourceOf('all', partitions.length, 1);
  const ids = new Set([...among, ...partitions.map(({ replicas }) => replicas[0]!)]);
  const ratios = measureLoadRatios({
    brokers: [...ids].map((id) => toBroker(id, null, !among.includes(id))),
    resources: [resource],
    assignments: partitions.map(({ replicas }, i) => ({
      shard: shardKey(resource, i),
      leader: String(replicas[0]),
      load: loads.get(names[i]!) ?? 0,
    })),
    policy: { ...DEFAULT_POLICY, loadTolerance },
  });
  if (ratios === null) return null;
  const above = ratios.brokers.filter(({ ratio }) => (ratio ?? 0) > toleranceToRatio(loadTolerance));
  return {
    byBroker: new Map(ratios.brokers.map(({ broker, load }) => [Number(broker), load])),
    ratio: Math.round(1_000 * ratios.busiest.ratio) / 1_000,
    notes: () => [
      ...noteOn(
        'loads_missing',
        'partitions without a rate in --load count as idle',
        names.filter((name) => !loads.has(name)),
      ),
      ...noteOn(
        'loads_unknown',
        '--load has partitions that --topics lacks',
        [...new Set(loads.keys()).difference(new Set(names))].sort(),
      ),
      ...noteOn(
        'hot_partition',
        "these partitions have more load than a broker's share, under any leader",
        ratios.tooHot.map(({ shard }) => names[splitShard(shard).number]!),
      ),
      ...noteOn(
        'load_uneven',
        `these brokers stay more than ${loadTolerance} % above the bound, since no other preferred leaders were found that help and keep the counts balanced`,
        above.map(({ broker }) => broker),
      ),
    ],
  };
}
