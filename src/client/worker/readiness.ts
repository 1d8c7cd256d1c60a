/** What readiness reads of a worker's shards. */
interface Shards {
  readonly hasPassed: boolean;
  readonly hasNeverWorked: boolean;
}

/**
 * Whether a member's probe passes. The phase only goes forward. A worker is `admitted` once its release has passed its trial, and its
 * rollout lets it in. If all its shards fail from the start, it is `failing` until one works or leaves.
 */
export class Readiness {
  /** Whether the rollout of the worker's release is halted, as the cluster last said. */
  isHalted = false;
  #phase: 'waiting' | 'admitted' | 'failing' | 'ready' = 'waiting';

  get isReady(): boolean {
    return this.#phase === 'admitted' || this.#phase === 'ready';
  }

  advance(shards: Shards): void {
    if (this.#phase === 'waiting' && shards.hasPassed && !this.isHalted) this.#phase = 'admitted';
    if (this.#phase === 'admitted' && shards.hasNeverWorked) this.#phase = 'failing';
    if (this.#phase === 'failing' && !shards.hasNeverWorked) this.#phase = 'ready';
  }
}
