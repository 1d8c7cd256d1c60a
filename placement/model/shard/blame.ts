// Whom a failure of a worker's shard counts against (docs/guides/workers.md). The Raft leader gathers the evidence.
import { MOST_FAILED_OWNERS } from './assignment.ts';

/**
 * - `shard`: it fails wherever it goes. It stays, or is parked if it crashes its workers.
 * - `worker`: other workers serve their shards. It is damped, and the shard leaves.
 * - `release`: it has served nothing that another release serves. Its worker is damped, and the shard goes back.
 * - `nobody`: the cause is probably one that all share, such as a database. Nothing moves.
 * - `undecided`: the shard's next owner will tell. The shard leaves, and nobody is damped for it.
 */
export type Blame = 'shard' | 'worker' | 'release' | 'nobody' | 'undecided';

/** A failure that most owners share counts against nobody for this long, even if some worker could take over, ms. */
const SHARED_MS = 10_000;
/** A shard is parked after this many crashes at the least. */
export const CRASHES_TO_PARK = 4;
/** Each crash that it was not in asks for one more, up to this many in all: something else crashes workers too. */
const MOST_CRASHES_TO_PARK = 8;
/** How many of them must be independent. Fewer could be one bad machine and a coincidence. */
export const INDEPENDENT_TO_PARK = 3;

/** A handler that keeps failing, and how the other workers of its resource fare. */
export interface HandlerFailure {
  readonly kind: 'handler';
  /** Whether its worker's release has not served a shard yet. */
  readonly isUntried: boolean;
  readonly forMs: number;
  /** On how many running workers it has failed, including its owner, and on how many it has not. */
  readonly failedOn: number;
  readonly notFailedOn: number;
  /** Whether no other worker has shards. */
  readonly isOnlyOwner: boolean;
  /** Whether most owners of every release have failing shards. */
  readonly isShared: boolean;
  /** Whether another worker serves shards, and has had no failure lately. */
  readonly hasWitness: boolean;
  /** Whether another worker serves any shard. */
  readonly othersServe: boolean;
  /** Whether a sound worker has no shard. */
  readonly hasIdleWorker: boolean;
  /** Whether such a worker runs a release that has no shard at all, such as a hotfix. */
  readonly hasIdleRelease: boolean;
}

/** The crashes of the workers that had a shard. A worker that is blocked or cut off looks the same. */
export interface Suspicion {
  readonly crashes: number;
  /** Those that cannot be the same machine again: another worker, which ran before the last crash. */
  readonly independent: number;
  /** The crashes of other workers of its resource in between. */
  readonly missed: number;
  /** The workers of the last few crashes, the latest last. */
  readonly on: readonly string[];
  /** Cluster time of the last crash, ms. */
  readonly atMs: number;
}

/** A crash, as it concerns one shard of the worker. */
export interface Crash {
  readonly kind: 'crash';
  readonly isUntried: boolean;
  /** Including this crash. */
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
  const { isUntried, forMs, failedOn, notFailedOn, isOnlyOwner, isShared, hasWitness } = failure;
  const isOwnFault = hasWitness || isOnlyOwner || (failure.othersServe && (!isShared || forMs >= SHARED_MS));
  if (isUntried && isOwnFault) return 'release';
  if (failedOn >= MOST_FAILED_OWNERS || (failedOn > 1 && notFailedOn === 0)) return 'shard';
  if (!hasWitness && !failure.hasIdleWorker) return 'nobody';
  if ((isShared || !hasWitness) && !isOnlyOwner && !failure.hasIdleRelease && forMs < SHARED_MS)
    return 'nobody';
  return hasWitness && failedOn === 1 ? 'worker' : 'undecided';
}

/** Whether a crash of this worker would be independent of the last crash that a shard was in. */
export function isIndependentOf(
  { on, atMs }: Suspicion,
  worker: { readonly id: string; readonly registeredAtMs: number },
): boolean {
  return worker.id !== on.at(-1) && worker.registeredAtMs <= atMs;
}
