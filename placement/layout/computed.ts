import type { Cost, Findings, LayoutHeader, Objective } from '../model/index.ts';
import type { LoadRatios } from './load/findings.ts';
import type { Prices } from './price/price.ts';
import type { ShardAim } from './report/aims.ts';
import type { LayoutFigures } from './report/figures.ts';
import type { Reasons } from './report/reasons.ts';

/** Where every shard should be. */
export interface ComputedLayout extends Findings, LayoutFigures, Prices {
  /**
   * The shards that must change, ordered by resource and then by number. A shard without an aim stays where
   * its move in flight leaves it.
   */
  readonly aims: readonly ShardAim[];
  /** The keys of the shards that have a `home`, which is a broker that is to get the leadership back. */
  readonly awayFromHome: readonly string[];
  /** The ids of the brokers that have given their leaderships away for a while. */
  readonly absent: readonly string[];
  readonly reasons: Reasons;
  readonly objective: { readonly before: Objective; readonly after: Objective };
  /** The part of `objective` that belongs to the streams. It is absent unless the cluster has both streams and services. */
  readonly objectiveOfStreams?: ComputedLayout['objective'];
  /**
   * How balanced the load is before and after. It is absent unless the policy has a `loadTolerance` and some
   * shard has a load.
   */
  readonly load?: LoadRatios;
  /** The copies and bytes that `copyBudget` or `copyBudgetBytes` leaves for later layouts, if any. */
  readonly deferred?: Cost;
  readonly skipBalancingCopies: LayoutHeader['sparesCopies'];
  /**
   * The cluster time (ms) at which time alone asks for a new layout: re-replication is due, a failure stops
   * counting, or a new cluster stops waiting for brokers. `null`: never.
   */
  readonly expiresAtMs: number | null;
}
