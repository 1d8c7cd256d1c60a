// Which workers get shards, and which are preferred. Layouts, hand-overs and the views all ask here.
import { hasWorkerLabel, isReplacedBy, whyNoNewLeaders, type Broker, type Deploy } from '../model/index.ts';

/** Why a worker gets only the shards that no better one can take. The order of preference is none, and then this one. */
const WORKER_HOLDS = ['deploy', 'damping', 'untried'] as const;
type WorkerHold = (typeof WORKER_HOLDS)[number];

/** @param deploy that of the resource in question */
export function holdOf(worker: Broker, deploy: Deploy | null): WorkerHold | null {
  if (worker.untried === true) return 'untried';
  if (worker.damping !== undefined && hasWorkerLabel(worker.labels)) return 'damping';
  return isReplacedBy(deploy, worker) ? 'deploy' : null;
}

const DAMPED_PLACE = WORKER_HOLDS.indexOf('damping') + 1;
/** The place of a broker that has missed a deadline to confirm. It may be dead, so it comes after every hold. */
export const LAST_PLACE = WORKER_HOLDS.length + 1;

/** Returns a broker's place in the order of preference, from 0 to `LAST_PLACE`. */
export function placeOf(
  broker: Broker,
  { deploy, isLate }: Pick<Circumstances, 'deploy' | 'isLate'>,
): number {
  if (isLate === true) return LAST_PLACE;
  const hold = holdOf(broker, deploy);
  return hold === null ? 0 : WORKER_HOLDS.indexOf(hold) + 1;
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

/** Refines the order of preference by what is known about one shard. */
export function successorRank(candidate: Broker, known: Circumstances): Rank {
  return [
    Number(known.hasFailedThere === true),
    known.failedMoves ?? 0,
    // A deploy counts last: a worker that it replaces is better than one that fails or is full.
    // A cordoned broker ranks with the damped ones.
    Math.max(placeOf(candidate, { ...known, deploy: null }), isSound(candidate) ? 0 : DAMPED_PLACE),
    Number(known.isFailing === true),
    Number(known.isFull === true),
    placeOf(candidate, known),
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
