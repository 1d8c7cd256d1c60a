/** The facts about a shard's runner that a `ResourceRecord` needs. */
interface Runner {
  readonly works: boolean;
  readonly isWanted: boolean;
  readonly isFailing: boolean | null;
}

/**
 * Remembers whether the shards of one resource have worked on this worker. It outlasts the shards, which move
 * away once they fail.
 */
export class ResourceRecord {
  readonly #runners: ReadonlyMap<number, Runner>;
  /** Whether a shard was failing, and none worked, at the last verdict. */
  #hasFailed = false;

  constructor(runners: ReadonlyMap<number, Runner>) {
    this.#runners = runners;
  }

  /** Updates the record. Call it whenever a runner has a new verdict. */
  note(): void {
    this.#hasFailed = this.#some(({ isFailing }) => isFailing === true) && !this.#some(({ works }) => works);
  }

  /**
   * Whether the worker's release passes its trial for this resource: a shard has proved to work, or none was
   * tried.
   */
  get hasPassed(): boolean {
    return (
      this.#some(({ isFailing }) => isFailing === false) ||
      (!this.#hasFailed && !this.#some(({ isWanted }) => isWanted))
    );
  }

  #some(holds: (runner: Runner) => boolean): boolean {
    for (const runner of this.#runners.values()) if (holds(runner)) return true;
    return false;
  }
}
