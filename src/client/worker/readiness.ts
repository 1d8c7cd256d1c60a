/** The facts about a worker's shards that decide its readiness. */
interface Shards {
  readonly hasPassed: boolean;
  readonly hasNeverWorked: boolean;
  readonly hasLoadedKeys: boolean;
  readonly hasSavedKeys: boolean;
}

/** What the answer to a heartbeat says about the worker's release. */
type Verdict = Partial<Readonly<Record<'halted' | 'cannotLoad' | 'cannotSave', boolean>>>;

/**
 * Decides the answer of a worker's readiness probe. The phase only goes forward. A worker is `admitted` once
 * its release has passed its trial and the rollout is not halted. If all its shards fail from the start, it
 * is `failing` until one works or leaves.
 *
 * A release that keeps its state by key may pass its trial before it has loaded any key. So a worker without
 * a loaded key is not ready while its rollout is halted for failed loads, whatever its phase. The same
 * holds for saves.
 */
export class Readiness {
  /** Whether the rollout of the worker's release is halted, as the cluster last said. */
  #isHalted = false;
  #isHaltedByKeyLoads = false;
  #isHaltedBySaves = false;
  #isWithdrawn = false;
  #phase: 'waiting' | 'admitted' | 'failing' | 'ready' = 'waiting';

  get isReady(): boolean {
    return (this.#phase === 'admitted' || this.#phase === 'ready') && !this.#isWithdrawn;
  }

  /**
   * Records the rollout's state from a heartbeat's answer. A new Raft leader reports a halt before it knows
   * the reason, so the reason is kept for as long as the halt lasts.
   */
  noteVerdict({ halted = false, cannotLoad = false, cannotSave = false }: Verdict): void {
    this.#isHalted = halted;
    this.#isHaltedByKeyLoads = halted && (cannotLoad || this.#isHaltedByKeyLoads);
    this.#isHaltedBySaves = halted && (cannotSave || this.#isHaltedBySaves);
  }

  advance(shards: Shards): void {
    this.#isWithdrawn =
      (this.#isHaltedByKeyLoads && !shards.hasLoadedKeys) || (this.#isHaltedBySaves && !shards.hasSavedKeys);
    if (this.#phase === 'waiting' && shards.hasPassed && !this.#isHalted) this.#phase = 'admitted';
    if (this.#phase === 'admitted' && shards.hasNeverWorked) this.#phase = 'failing';
    if (this.#phase === 'failing' && !shards.hasNeverWorked) this.#phase = 'ready';
  }
}
