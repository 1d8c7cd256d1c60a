// Decides which workers get shards, and which workers are preferred. Layouts, hand-overs and the views all
// use these rules.
import { whyNoNewLeaders, type Broker } from '../model/index.ts';
import { isReplacedBy, type Deploy } from './deploy.ts';
import { resourcesOf } from './services.ts';

/**
 * The tiers of a worker, the most preferred first. A worker that is not `ready` gets only the shards that
 * no better worker can take. Whether a worker can take shards at all is decided as for any broker: it may be
 * cordoned, stopping or gone.
 */
const TIERS = ['ready', 'outgoing', 'damped', 'onTrial'] as const;
export type Tier = (typeof TIERS)[number];

/**
 * Returns the tier of a worker.
 *
 * @param deploy - the deploy of the resource in question, if one is under way
 */
export function tierOf(worker: Broker, deploy: Deploy | null): Tier {
  if (worker.untried === true) return 'onTrial';
  if (worker.damping !== undefined && resourcesOf(worker).length > 0) return 'damped';
  return isReplacedBy(deploy, worker) ? 'outgoing' : 'ready';
}

const DAMPED_PLACE = TIERS.indexOf('damped');
/**
 * The place of a broker that has missed a deadline to confirm. Such a broker may be dead, so it comes after
 * every tier.
 */
export const LAST_PLACE = TIERS.length;

/** Returns a broker's place in the order of preference, from 0 to `LAST_PLACE`. */
export function placeOf(
  broker: Broker,
  { deploy, isLate }: Pick<Circumstances, 'deploy' | 'isLate'>,
): number {
  return isLate === true ? LAST_PLACE : TIERS.indexOf(tierOf(broker, deploy));
}

/** Whether nothing is known against a worker, and no operator keeps shards from it. */
export function isTrusted(worker: Broker): boolean {
  return worker.untried !== true && whyNoNewLeaders(worker) === null;
}

/**
 * A list of drawbacks of a broker as the next leader of a shard, the weightiest first. Ranks are compared
 * element by element, and the lower rank is preferred.
 */
export type Rank = readonly number[];

/** What a caller may know about a candidate beyond its row. */
interface Circumstances {
  readonly deploy: Deploy | null;
  /** Whether the shard is durable, and other brokers cannot reach the candidate. */
  readonly isUnreachable?: boolean;
  /** How many of a durable shard's copies in sync cannot reach the candidate. */
  readonly copiesCutOff?: number;
  /** Whether the shard is durable, and no other broker has checked the candidate's address yet. */
  readonly isUnchecked?: boolean;
  readonly hasFailedThere?: boolean;
  readonly failedMoves?: number;
  readonly isLate?: boolean;
  /** Whether the handlers of some of the candidate's shards are failing. */
  readonly isFailing?: boolean;
  /** Whether one more shard would take the candidate above twice its share. */
  readonly isFull?: boolean;
}

/**
 * Ranks a candidate as the next leader of one shard, by its tier and by what is known about that shard.
 */
export function successorRank(candidate: Broker, known: Circumstances): Rank {
  return [
    Number(known.isUnreachable === true),
    known.copiesCutOff ?? 0,
    Number(known.isUnchecked === true),
    Number(known.hasFailedThere === true),
    known.failedMoves ?? 0,
    // The deploy is left out here and counts last, because a worker that the deploy replaces is still better
    // than a worker that fails or is full. A cordoned broker ranks with the damped workers.
    Math.max(placeOf(candidate, { ...known, deploy: null }), isTrusted(candidate) ? 0 : DAMPED_PLACE),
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
export function pickBest<T>(candidates: Iterable<T>, rankOf: (candidate: T) => Rank): T | undefined {
  let best: { readonly candidate: T; readonly rank: Rank } | undefined;
  for (const candidate of candidates) {
    const rank = rankOf(candidate);
    if (best === undefined || compareRanks(rank, best.rank) < 0) best = { candidate, rank };
  }
  return best?.candidate;
}
