/** How many failures are remembered. Keys that keep failing soon displace one that was asked for only once. */
const KEPT = 20;

/**
 * The shards of the latest failed loads, among which the cluster's experiment should move one with nothing to save. A worker
 * that cannot load may not be able to save either, and then the move of any other shard is called off.
 */
export class FailingShards {
  /** The latest failure comes first. */
  #shards: number[] = [];

  failed(shard: number): void {
    if (this.#shards.unshift(shard) > KEPT) this.#shards.pop();
  }

  forget(shard: number): void {
    this.#shards = this.#shards.filter((each) => each !== shard);
  }

  /**
   * Returns a shard to move in place of `last`, if that one has values to save. It must fail at least half as often, because a
   * shard with only a stray bad key would work on its new owner, and so get a sound worker blamed.
   */
  findEmpty(last: number, hasUnsaved: (shard: number) => boolean): number | undefined {
    if (!hasUnsaved(last)) return undefined;
    const count = (shard: number): number => this.#shards.filter((each) => each === shard).length;
    return [...new Set(this.#shards)].find((shard) => 2 * count(shard) >= count(last) && !hasUnsaved(shard));
  }
}
