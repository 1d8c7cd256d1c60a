/** A shard as one worker's process claims it. */
export interface Claim {
  readonly owner: string;
  readonly shard: number;
  readonly epoch: number;
}

/** Checks that a shard has one owner at a time, and that each new owner has a higher epoch. */
export class OwnerChecks {
  readonly #last = new Map<number, Claim>();

  /**
   * Checks all claims of one moment. Throws if two workers own one shard, or if a shard's new owner has no
   * higher epoch.
   */
  check(claims: readonly Claim[]): void {
    const now = new Map<number, Claim>();
    for (const claim of claims) {
      const { owner, shard, epoch } = claim;
      const other = now.get(shard);
      if (other !== undefined) throw new Error(`unsafe: ${other.owner} and ${owner} both own shard ${shard}`);
      now.set(shard, claim);
      const last = this.#last.get(shard) ?? claim;
      if (epoch < last.epoch || (epoch === last.epoch && owner !== last.owner)) {
        throw new Error(
          `unsafe: ${owner} owns shard ${shard} at epoch ${epoch}, after ${last.owner} at ${last.epoch}`,
        );
      }
      this.#last.set(shard, claim);
    }
  }
}
