// Decides who is to blame when a shard fails on a worker (docs/guides/workers.md). The Raft leader gathers
// the evidence.
import { MOST_FAILED_OWNERS } from '../model/shard/assignment.ts';
import type { Suspicion } from '../model/shard/suspicion.ts';

/**
 * Who is to blame for a failure, and what follows.
 *
 * - `shard`: the shard fails wherever it goes. It stays where it is, or is parked if it crashes its workers.
 * - `worker`: a shard that has failed on this worker works elsewhere. The worker backs off, and its failing
 *   shards leave.
 * - `release`: the release has served nothing that another release serves. Its worker is damped, and the
 *   shard goes back.
 * - `nobody`: the cause is probably shared by all, such as a database. Nothing moves.
 * - `undecided`: an experiment must tell. One failing shard of the worker moves, and the other shards wait.
 */
export type Blame = 'shard' | 'worker' | 'release' | 'nobody' | 'undecided';

/** The fewest crashes after which a shard can be parked. */
export const CRASHES_TO_PARK = 4;
/**
 * Each crash that did not involve the shard raises the number of crashes needed by one, because something
 * else crashes workers too. This is the upper limit.
 */
const MOST_CRASHES_TO_PARK = 8;
/**
 * How many of a shard's crashes must be independent before it is parked. Fewer could be one bad machine and a
 * coincidence.
 */
export const INDEPENDENT_TO_PARK = 3;

/** A handler that keeps failing, and how the other workers of its resource fare. */
export interface HandlerFailure {
  readonly kind: 'handler';
  /** Whether the release of the shard's worker has not served any shard yet. */
  readonly isUntried: boolean;
  /** Whether an experiment has shown that the shard's worker is at fault. */
  readonly isOwnerAtFault: boolean;
  /** The number of running workers on which the shard has failed, including its owner. */
  readonly failedOn: number;
  /**
   * Whether the shard has somewhere to go: a worker that it has not failed on, that is idle or serving, and
   * that has had no recent failure.
   */
  readonly hasHealthyWorker: boolean;
  /** Whether other workers have shards, and serve none of them. */
  readonly othersFail: boolean;
}

/** The evidence about one shard whose worker has crashed. */
export interface Crash {
  readonly kind: 'crash';
  readonly isUntried: boolean;
  /** The shard's record of crashes, including this crash. */
  readonly suspicion: Suspicion;
  readonly isIndependent: boolean;
  /** Whether no other shard of the worker could explain the crashes as well. */
  readonly isAlone: boolean;
}

export function blameFor(failure: HandlerFailure | Crash): Blame {
  if (failure.kind === 'crash') {
    const { isUntried, suspicion, isIndependent, isAlone } = failure;
    if (isUntried) return 'release';
    const needed = Math.min(CRASHES_TO_PARK + suspicion.missed, MOST_CRASHES_TO_PARK);
    const isEnough = suspicion.crashes >= needed && suspicion.independent >= INDEPENDENT_TO_PARK;
    return isEnough && isIndependent && isAlone ? 'shard' : 'worker';
  }
  // A trial is already an experiment: the shard has worked in the old release, so the new release is to
  // blame.
  if (failure.isUntried && !failure.othersFail) return 'release';
  if (failure.failedOn >= MOST_FAILED_OWNERS) return 'shard';
  if (!failure.hasHealthyWorker) return 'nobody';
  return failure.isOwnerAtFault ? 'worker' : 'undecided';
}

/**
 * Whether a crash of this worker would be independent of the shard's last crash. It is if this is another
 * worker, which was already running at that crash.
 */
export function isIndependentOf(
  { on, atMs }: Suspicion,
  worker: { readonly id: string; readonly registeredAtMs: number },
): boolean {
  return worker.id !== on.at(-1) && worker.registeredAtMs <= atMs;
}
