import type { AssignmentRow } from '../../src/state/index.ts';

/**
 * How long a fence may last, in ms. The planner fences a shard only if its destination will be in sync within
 * half of `fenceTimeoutMs`, and this bound allows some more.
 */
const FENCE_BOUND_MS = 8_000;
/**
 * A link must have been unchanged for this long before a fence, because the planner's estimate uses
 * measurements of this period.
 */
const STEADY_MS = 4_000;

/** The facts that these checks need, collected about once a second. */
export interface FenceView {
  readonly nowMs: number;
  /** The row of every shard in the newest state. `null`: no leader reaches a quorum. */
  readonly shards: readonly AssignmentRow[] | null;
  /** Whether a broker runs, is registered, has a healthy disk and reaches the nodes. */
  readonly isHealthy: (broker: string) => boolean;
  /** Describes the speed and health of a link. Changes when either does. */
  readonly linkOf: (from: string, to: string) => string;
}

interface Fence {
  readonly sinceMs: number;
  /**
   * Whether the destination was in sync when the fence was first seen, or at the check before. The planner
   * cannot know that such a copy lags.
   */
  readonly wasInSync: boolean;
}

interface Path {
  readonly link: string;
  readonly sinceMs: number;
}

/**
 * Checks that a shard is fenced only if its destination will be in sync soon. A fenced shard has no service.
 */
export class FenceChecks {
  /** The state of each link, by `from>to`. */
  readonly #paths = new Map<string, Path>();
  /** The fences, by shard and generation. */
  readonly #fenced = new Map<string, Fence>();
  /** For each shard, the copies that were in sync at the last check. */
  #inSyncBefore = new Map<string, readonly string[]>();

  check({ nowMs, shards, isHealthy, linkOf }: FenceView): void {
    const fenced = (shards ?? []).filter(({ move }) => move?.step === 'fenced');
    const known = new Set(fenced.map(keyOf));
    for (const key of this.#fenced.keys()) if (!known.has(key)) this.#fenced.delete(key);
    const brokers = new Set((shards ?? []).flatMap(({ replicas }) => replicas));
    for (const from of brokers) {
      for (const to of brokers) {
        const link = isHealthy(from) && isHealthy(to) ? linkOf(from, to) : 'broken';
        const path = this.#paths.get(`${from}>${to}`);
        if (path?.link !== link) this.#paths.set(`${from}>${to}`, { link, sinceMs: nowMs });
      }
    }
    for (const row of fenced) this.#judge(row, nowMs);
    this.#inSyncBefore = new Map(shards?.map(({ shard, inSync }) => [shard, inSync]));
  }

  #judge(row: AssignmentRow, nowMs: number): void {
    const { shard, leader, move } = row;
    const key = keyOf(row);
    const to = move?.to ?? leader;
    const lately = [...row.inSync, ...(this.#inSyncBefore.get(shard) ?? [])];
    const fence = this.#fenced.get(key) ?? { sinceMs: nowMs, wasInSync: lately.includes(to) };
    this.#fenced.set(key, fence);
    const { sinceMs, wasInSync } = fence;
    if (wasInSync) return;
    const paths = [`${leader}>${to}`, `${to}>${leader}`].map((id) => this.#paths.get(id));
    const isAsBefore = paths.every(
      (path) => path !== undefined && path.link !== 'broken' && path.sinceMs <= sinceMs - STEADY_MS,
    );
    if (!isAsBefore || nowMs - sinceMs <= FENCE_BOUND_MS) return;
    throw new Error(
      `unserved: ${shard} has been fenced for ${Math.round(nowMs - sinceMs)} ms, though ${leader} and ${to} are healthy and their links have not changed`,
    );
  }
}

function keyOf({ shard, epoch }: AssignmentRow): string {
  return `${shard} ${epoch}`;
}
