/** What a record reads of a shard's runner. */
interface Runner {
  readonly works: boolean;
  readonly isWanted: boolean;
  readonly isFailing: boolean | null;
}

/** How the shards of one resource have fared on this worker. It outlasts the shards, which leave once they fail. */
export class ResourceRecord {
  readonly #runners: ReadonlyMap<number, Runner>;
  /** At the last verdict, a shard failed and none worked. */
  #hasFailed = false;

  constructor(runners: ReadonlyMap<number, Runner>) {
    this.#runners = runners;
  }

  /** Call this when a runner has a verdict. */
  note(): void {
    this.#hasFailed = this.#some(({ isFailing }) => isFailing === true) && !this.#some(({ works }) => works);
  }

  /** Whether the resource has nothing against the worker's release: a shard has proved to work, or none was tried. */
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
