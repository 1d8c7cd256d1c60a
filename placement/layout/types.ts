import type { AimRow, Findings, LayoutHeader } from '../model/index.ts';
import type { Reasons } from './report/reasons.ts';

/** Parts 1 to 7 of the objective (`docs/concepts/placement.md`). Lower is better, and earlier parts count first. */
export type Objective = readonly [number, number, number, number, number, number, number];

/**
 * Where one shard should be, if that differs from its row after the move in flight. The leader is the first of
 * `replicas`. Without any move, the reason is `failover` or `new`.
 */
export interface ShardAim extends AimRow {
  /**
   * The broker that takes over from a lost leader, once that leader's lease is over; else `null`. It differs
   * from `leader` if the shard moves on afterwards.
   */
  readonly promote: string | null;
  /**
   * The first copies of a new shard, the leader first; else `null`. They differ from `replicas` only if a
   * broker that should have a copy is still full.
   */
  readonly place: readonly string[] | null;
}

/** Where every shard should be. */
export interface ComputedLayout extends Findings {
  /** By resource, then by shard number. A shard without an aim stays as it is after its move in flight. */
  readonly aims: readonly ShardAim[];
  /** The shards that have a `home`. */
  readonly awayFromHome: readonly string[];
  /** The brokers whose leaderships are away for a while. */
  readonly resting: readonly string[];
  readonly reasons: Reasons;
  /** Leaderships that move, including those in flight. Promotions and placements are not moves. */
  readonly leaderMoves: number;
  /** Copies still to start. The copies of new shards are empty and do not count. */
  readonly copies: number;
  /** The proven minimum of `leaderMoves`; `null` if a cap, a failure or a copy out of sync is in the way. */
  readonly minimumLeaderMoves: number | null;
  /** No layout that is as balanced as this one needs fewer copies. */
  readonly copiesLowerBound: number;
  /** `copies` if it reaches the lower bound, else `null`. */
  readonly minimumCopies: number | null;
  readonly objective: { readonly before: Objective; readonly after: Objective };
  readonly sparesCopies: LayoutHeader['sparesCopies'];
  /**
   * The cluster time (ms) at which time alone asks for a new layout: a restore is due, a failure stops
   * counting, or a new cluster stops waiting for brokers. `null`: never.
   */
  readonly expiresAtMs: number | null;
}
