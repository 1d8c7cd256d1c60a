import type { AssignmentRow } from '../../src/state/index.ts';

/** A shard with a healthy copy in sync must take a write within this time. */
const UNSERVED_BOUND_MS = 35_000;
/**
 * Each broken link to a follower after the first may add this much to the bound, because the leader waits
 * that long for a copy before it reports it.
 */
const FURTHER_CUT_MS = 10_000;
/**
 * The most broken links that add time. Without a limit, a leader in a restart loop would add time faster than
 * it passes.
 */
const MOST_FURTHER_CUTS = 2;
/** After this long without a write, a client tries the shard. */
const TRY_AFTER_MS = 12_000;

/** Cluster time must advance within this time. */
const TIME_BOUND_MS = 10_000;

/** The facts that these checks need, collected about once a second. */
export interface ServiceView {
  readonly nowMs: number;
  /** Every shard with its copies in sync, in the newest state. `null`: no leader reaches a quorum. */
  readonly shards:
    readonly Pick<AssignmentRow, 'shard' | 'leader' | 'replicas' | 'inSync' | 'state'>[] | null;
  /** Whether a broker runs, is registered, has a healthy disk and reaches the nodes. */
  readonly isHealthy: (broker: string) => boolean;
  /** Whether records get from one broker to another. */
  readonly canCopy: (from: string, to: string) => boolean;
  readonly incarnationOf: (broker: string) => number;
}

/** A shard that should take a write and has not. */
interface Wait {
  readonly sinceMs: number;
  /**
   * The in-sync copies that the shard's leader could not reach at the last check, as
   * `leader#incarnation>copy`.
   */
  cuts: readonly string[];
  /**
   * How many times the leader has begun to wait for an unreachable copy. Each new leader, or new process of
   * it, must wait for the copy again.
   */
  cutsInARow: number;
}

/**
 * Checks that no shard is without service for long while the control plane works and a healthy broker has the
 * shard in sync. Only the healthy copies that a healthy leader reaches count towards `minInSync`.
 */
export class ServiceChecks {
  readonly #waits = new Map<string, Wait>();
  #clusterMs = -1;
  /** Since when cluster time has stood still under a healthy leader. */
  #stillSinceMs = 0;
  readonly #minInSync: number;

  constructor(minInSync = 1) {
    this.#minInSync = minInSync;
  }

  /** Notes that a broker has answered an append. */
  served(shard: string): void {
    this.#waits.delete(shard);
  }

  /**
   * Checks the leader's cluster time, which is `null` without a healthy leader. Throws if it stands still.
   */
  checkTime(nowMs: number, clusterMs: number | null): void {
    if (clusterMs === null || clusterMs !== this.#clusterMs) {
      this.#clusterMs = clusterMs ?? -1;
      this.#stillSinceMs = nowMs;
    } else if (nowMs - this.#stillSinceMs > TIME_BOUND_MS) {
      throw new Error(`unserved: cluster time stays at ${clusterMs} under a healthy leader`);
    }
  }

  /** Returns the shards that a client should try now. Throws if one has been without service for too long. */
  check({ nowMs, shards, isHealthy, canCopy, incarnationOf }: ServiceView): string[] {
    const owed = (shards ?? []).filter(({ leader, replicas, inSync }) => {
      const counts = (id: string): boolean =>
        isHealthy(leader) ? id === leader || canCopy(leader, id) : inSync.includes(id);
      const hasEnough = replicas.filter((id) => isHealthy(id) && counts(id)).length >= this.#minInSync;
      return hasEnough && inSync.some(isHealthy);
    });
    const names = new Set(owed.map(({ shard }) => shard));
    for (const shard of this.#waits.keys()) if (!names.has(shard)) this.#waits.delete(shard);
    const toTry: string[] = [];
    for (const { shard, leader, inSync, state } of owed) {
      const cuts = inSync
        .filter((id) => id !== leader && !canCopy(leader, id))
        .map((id) => `${leader}#${incarnationOf(leader)}>${id}`);
      const { sinceMs, cutsInARow } = this.#note(shard, nowMs, state === 'assigning' ? null : cuts);
      const further = Math.min(Math.max(0, cutsInARow - 1), MOST_FURTHER_CUTS);
      if (nowMs - sinceMs > UNSERVED_BOUND_MS + further * FURTHER_CUT_MS) {
        const well = inSync.filter((id) => isHealthy(id));
        throw new Error(
          `unserved: ${shard} has taken no write for ${Math.round(nowMs - sinceMs)} ms, though ${well.join(', ')} of in sync [${inSync.join(', ')}] is well`,
        );
      }
      if (nowMs - sinceMs > TRY_AFTER_MS) toTry.push(shard);
    }
    return toTry;
  }

  /**
   * Notes that a shard is still unserved. `cuts` is `null` if the leader has not opened the shard, and so
   * waits for no copy.
   */
  #note(shard: string, nowMs: number, cuts: readonly string[] | null): Wait {
    const wait = this.#waits.get(shard) ?? { sinceMs: nowMs, cuts: [], cutsInARow: 0 };
    // Links that break together count once, because the leader waits for them at the same time.
    if (cuts?.some((cut) => !wait.cuts.includes(cut)) === true) wait.cutsInARow++;
    wait.cuts = cuts ?? wait.cuts;
    this.#waits.set(shard, wait);
    return wait;
  }
}
