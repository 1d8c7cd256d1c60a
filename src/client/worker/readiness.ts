/** What readiness reads of a worker's shards. */
interface Shards {
  readonly hasPassed: boolean;
  readonly hasNeverWorked: boolean;
  readonly hasLoadedKeys: boolean;
}

/**
 * Whether a member's probe passes. The phase only goes forward. A worker is `admitted` once its release has passed its trial, and its
 * rollout lets it in. If all its shards fail from the start, it is `failing` until one works or leaves. A release that
 * keeps its state by key may pass its trial before it has been asked for one. So a worker that has loaded no key is not ready while
 * its rollout is halted for failed loads, whatever its phase.
 */
export class Readiness {
  /** Whether the rollout of the worker's release is halted, as the cluster last said. */
  #isHalted = false;
  #isHaltedByLoads = false;
  #isWithdrawn = false;
  #phase: 'waiting' | 'admitted' | 'failing' | 'ready' = 'waiting';

  get isReady(): boolean {
    return (this.#phase === 'admitted' || this.#phase === 'ready') && !this.#isWithdrawn;
  }

  /** Takes the answer to a heartbeat. A new Raft leader halts a rollout before it knows why, so the reason lasts as long as the halt. */
  noteVerdict({ halted, cannotLoad }: { readonly halted: boolean; readonly cannotLoad: boolean }): void {
    this.#isHalted = halted;
    this.#isHaltedByLoads = halted && (cannotLoad || this.#isHaltedByLoads);
  }

  advance(shards: Shards): void {
    this.#isWithdrawn = this.#isHaltedByLoads && !shards.hasLoadedKeys;
    if (this.#phase === 'waiting' && shards.hasPassed && !this.#isHalted) this.#phase = 'admitted';
    if (this.#phase === 'admitted' && shards.hasNeverWorked) this.#phase = 'failing';
    if (this.#phase === 'failing' && !shards.hasNeverWorked) this.#phase = 'ready';
  }
}
