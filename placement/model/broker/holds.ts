// Which workers get shards, and which are preferred. Layouts, hand-overs and the views all ask here.
import type { Broker } from './broker.ts';
import { isReplacedBy, type Deploy } from './deploy.ts';
import { whyNoNewLeaders } from './eligibility.ts';
import { hasWorkerLabel } from './workers.ts';

/** Why a worker gets only the shards that no other can take. */
export type WorkerHold = 'untried' | 'damping' | 'deploy';

/** @param deploy that of the resource in question */
export function holdOf(worker: Broker, deploy: Deploy | null): WorkerHold | null {
  if (worker.untried === true) return 'untried';
  if (worker.damping !== undefined && hasWorkerLabel(worker.labels)) return 'damping';
  return isReplacedBy(deploy, worker) ? 'deploy' : null;
}

/** Whether nothing is known against a worker, and no operator keeps shards from it. */
export function isSound(worker: Broker): boolean {
  return worker.untried !== true && whyNoNewLeaders(worker) === null;
}

/** What speaks against a broker as the next leader of a shard, the weightiest first. Lower ranks are preferred. */
export type Rank = readonly number[];

/** What a caller may know about a candidate beyond its row. */
interface Circumstances {
  readonly deploy: Deploy | null;
  readonly hasFailedThere?: boolean;
  readonly failedMoves?: number;
  readonly isLate?: boolean;
  /** Whether the handlers of some of its shards fail. */
  readonly isFailing?: boolean;
  /** Whether another shard would take it above twice its share. */
  readonly isFull?: boolean;
}

export function successorRank(candidate: Broker, known: Circumstances): Rank {
  return [
    Number(known.hasFailedThere === true),
    known.failedMoves ?? 0,
    Number(known.isLate === true),
    Number(candidate.untried === true),
    // A failover would give the shard to a cordoned or damped broker too, if no other has it.
    Number(!isSound(candidate)),
    Number(known.isFailing === true),
    Number(known.isFull === true),
    Number(holdOf(candidate, known.deploy) !== null),
  ];
}

export function compareRanks(a: Rank, b: Rank): number {
  const at = a.findIndex((value, i) => value !== b[i]);
  return at < 0 ? 0 : (a[at] ?? 0) - (b[at] ?? 0);
}

/** Returns the first of the candidates with the lowest rank. */
export function bestOf<T>(candidates: Iterable<T>, rankOf: (candidate: T) => Rank): T | undefined {
  let best: { readonly candidate: T; readonly rank: Rank } | undefined;
  for (const candidate of candidates) {
    const rank = rankOf(candidate);
    if (best === undefined || compareRanks(rank, best.rank) < 0) best = { candidate, rank };
  }
  return best?.candidate;
}
