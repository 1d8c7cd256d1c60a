// Computing a layout reads every row, and most passes would get the same layout again. The planner therefore
// remembers what its last layout was computed from, and computes another only if that has changed.
import type { ComputedLayout } from './layout/index.ts';
import { compareStrings, type Assignment, type Findings, type WaitingRow } from './model/index.ts';
import type { Pass } from './walk/index.ts';

/** The rows whose leader may be replaced now, by shard key. */
export type Vacancies = ReadonlyMap<string, Assignment>;

/** What a pass must know of the last layout that was computed, to tell whether another one is needed. */
export interface LastLayout {
  /** The id of the layout that stood afterwards. */
  readonly layoutId: number | undefined;
  /** The `vacancyKey` at that time, or `null` if the layout has placed some shard. */
  readonly vacancyKey: string | null;
  /** The cluster time (ms) at which the layout becomes outdated even if no row changes. */
  readonly expiresAtMs: number;
  /** The result of `awaitsColdStart` for that layout. */
  readonly awaitsWorkers: boolean;
  /** The serial of the first event that was left unanswered, to wait for further events. */
  readonly firstUnanswered: number | undefined;
}

/**
 * What the planner remembers of the last layout that it computed. This is a cache: without it the planner is
 * slower, but decides the same.
 */
export interface Memo {
  readonly last: LastLayout;
  readonly findings: Findings;
  /**
   * The layout that was computed for the waiting events, and its `inputKey`. If the key is unchanged when the
   * events are due, the layout is reused.
   */
  readonly previewed: { readonly layout: ComputedLayout; readonly inputKey: string } | null;
}

/** Whether nothing that matters has changed since the last layout, so that another would be the same. */
export function isCurrent(last: LastLayout, pass: Pass, vacant: Vacancies): boolean {
  const { cluster, nowMs } = pass;
  const { layout: current, events } = cluster.facts;
  if (nowMs >= last.expiresAtMs || last.layoutId !== current?.id) return false;
  // If no move is left, a new event may turn out to move nothing, and is then answered at once.
  if (cluster.queue.isEmpty && last.firstUnanswered !== events[0]?.serial) return false;
  return last.vacancyKey === vacancyKey(pass, vacant, last.awaitsWorkers);
}

/** Returns the previewed layout if it was computed from the same inputs, and has not expired. */
export function reusablePreview(memo: Memo | null, key: string | null, nowMs: number): ComputedLayout | null {
  if (memo === null || nowMs >= memo.last.expiresAtMs) return null;
  return memo.previewed?.inputKey === key ? memo.previewed.layout : null;
}

/**
 * Returns a cache key for a layout: every input except the current time. Returns `null` if the layout would
 * also depend on this pass's steps or reports, and so cannot be cached.
 */
export function inputKey({ cluster, written, reports }: Pass): string | null {
  const { unheard, unconfirmed, late, loading } = reports;
  if (written.size + unheard.size + unconfirmed.size + (late?.size ?? 0) + (loading?.size ?? 0) > 0)
    return null;
  // The direction of a deploy depends on how long a worker has been stopping.
  if (cluster.brokers.values().some(({ shutdown }) => shutdown === 'stopping')) return null;
  return JSON.stringify([cluster.version, cluster.writes, cluster.facts]);
}

/**
 * Returns a key that changes whenever a shard without a leader may have become able to get one. Returns `null`
 * if every shard has a leader.
 */
export function vacancyKey(pass: Pass, vacant: Vacancies, awaitsWorkers: boolean): string | null {
  const { cluster, reports, policy } = pass;
  const { unplaced } = cluster;
  if (vacant.size === 0 && unplaced === 0) return null;
  const waiting = { vacant: vacant.size, unplaced, settleMs: policy.settleMs };
  if (awaitsWorkers) return JSON.stringify({ waiting, ephemeralSettleMs: policy.ephemeralSettleMs });
  return JSON.stringify({
    waiting,
    generations: sumOfGenerations(vacant),
    brokersAndResources: cluster.checksum,
    hasMovesLeft: !cluster.queue.isEmpty,
    freeCapacity:
      unplaced === 0
        ? []
        : [...cluster.brokers.keys()].sort(compareStrings).map((id) => pass.freeCapacity(id)),
    unheard: [...reports.unheard].sort(compareStrings),
  });
}

/** Returns a checksum that changes whenever one of the rows is written. */
function sumOfGenerations(rows: Vacancies): number {
  let sum = 0;
  for (const { generation } of rows.values()) sum = (sum + generation) % 2 ** 32;
  return sum;
}

/**
 * Whether every shard without a leader is waiting for the cold start of its workers to end. A further broker
 * can only delay that end, so its arrival needs no new layout.
 */
export function awaitsColdStart({ cluster }: Pass, { waiting }: ComputedLayout, vacant: Vacancies): boolean {
  const isCold = ({ shard, reason }: WaitingRow): boolean =>
    reason === 'settling' && cluster.hasOwnPace(shard) && cluster.resourceOf(shard).replicationFactor === 1;
  return waiting.length > 0 && waiting.filter(isCold).length === cluster.unplaced + vacant.size;
}
