// Whom a failure of a worker's shard counts against (docs/guides/workers.md). The Raft leader gathers the evidence.
import { MOST_FAILED_OWNERS } from '../model/shard/assignment.ts';
import type { Suspicion } from '../model/shard/suspicion.ts';

/**
 * - `shard`: it fails wherever it goes. It stays, or is parked if it crashes its workers.
 * - `worker`: a shard that has failed on it works elsewhere. It backs off, and its failing shards leave.
 * - `release`: it has served nothing that another release serves. Its worker is damped, and the shard goes back.
 * - `nobody`: the cause is probably one that all share, such as a database. Nothing moves.
 * - `undecided`: an experiment must tell. One failing shard of the worker moves, and the others wait.
 */
export type Blame = 'shard' | 'worker' | 'release' | 'nobody' | 'undecided';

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
  /** Whether an experiment has shown that its worker is at fault. */
  readonly isOwnerAtFault: boolean;
  /** On how many running workers it has failed, including its owner. */
  readonly failedOn: number;
  /** Whether a worker on which it has not failed is idle or serves, and has had no failure of its own lately. */
  readonly hasHealthyWorker: boolean;
  /** Whether other workers have shards, and serve none of them. */
  readonly othersFail: boolean;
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
  // A trial is an experiment already: its shard has worked in the old release.
  if (failure.isUntried && !failure.othersFail) return 'release';
  if (failure.failedOn >= MOST_FAILED_OWNERS) return 'shard';
  if (!failure.hasHealthyWorker) return 'nobody';
  return failure.isOwnerAtFault ? 'worker' : 'undecided';
}

/** Whether a crash of this worker would be independent of the last crash that a shard was in. */
export function isIndependentOf(
  { on, atMs }: Suspicion,
  worker: { readonly id: string; readonly registeredAtMs: number },
): boolean {
  return worker.id !== on.at(-1) && worker.registeredAtMs <= atMs;
}
