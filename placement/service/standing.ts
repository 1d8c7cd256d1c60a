// Which workers get shards, and which are preferred. Layouts, hand-overs and the views all ask here.
import { whyNoNewLeaders, type Broker } from '../model/index.ts';
import { isReplacedBy, type Deploy } from './deploy.ts';
import { resourcesOf } from './services.ts';

/**
 * The order of preference. Unless a worker is ready, it gets only the shards that no better one can take. Whether it can take any
 * depends on what it shares with other brokers: it may be cordoned, stopping or gone.
 */
const STANDINGS = ['ready', 'outgoing', 'damped', 'onTrial'] as const;
export type Standing = (typeof STANDINGS)[number];

/** @param deploy that of the resource in question */
export function standingOf(worker: Broker, deploy: Deploy | null): Standing {
  if (worker.untried === true) return 'onTrial';
  if (worker.damping !== undefined && resourcesOf(worker).length > 0) return 'damped';
  return isReplacedBy(deploy, worker) ? 'outgoing' : 'ready';
}

const DAMPED_PLACE = STANDINGS.indexOf('damped');
/** The place of a broker that has missed a deadline to confirm. It may be dead, so it comes after every standing. */
export const LAST_PLACE = STANDINGS.length;

/** Returns a broker's place in the order of preference, from 0 to `LAST_PLACE`. */
export function placeOf(
  broker: Broker,
  { deploy, isLate }: Pick<Circumstances, 'deploy' | 'isLate'>,
): number {
  return isLate === true ? LAST_PLACE : STANDINGS.indexOf(standingOf(broker, deploy));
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
