/** A copy that reaches the leader's end within this time keeps up, and acknowledgements wait for it for as long, ms. */
const NEAR_MS = 1_000;
/** The rest after a wait that was in vain, ms. */
const REST_MS = 5_000;

interface Chase {
  /** The leader's end when the copy last reached an earlier one, and when that was. */
  target: number;
  atMs: number;
  awaitedUntilMs: number;
  restsUntilMs: number;
}

/**
 * Lets copies join the in-sync set of a busy shard. A copy may join only while it lacks no acknowledged write, and under steady
 * writes it is always a little behind. So once it keeps up, acknowledgements wait for it too, until it is reported.
 */
export class JoiningCopies {
  #chases = new Map<string, Chase>();

  /**
   * Takes the offsets of the connected copies that could join. Returns the offset up to which they let writes be acknowledged.
   *
   * @param leader The end of the leader's writes, and how far they are acknowledged.
   */
  limit(
    copies: ReadonlyMap<string, number>,
    leader: { readonly end: number; readonly acknowledged: number },
    nowMs: number,
  ): number {
    const before = this.#chases;
    this.#chases = new Map();
    let limit = Infinity;
    for (const [id, end] of copies) {
      const chase = before.get(id) ?? {
        target: leader.end,
        atMs: nowMs,
        awaitedUntilMs: -Infinity,
        restsUntilMs: -Infinity,
      };
      this.#chases.set(id, chase);
      const isNear = end >= leader.acknowledged || (end >= chase.target && nowMs - chase.atMs <= NEAR_MS);
      if (end >= chase.target) Object.assign(chase, { target: leader.end, atMs: nowMs });
      if (isNear && nowMs >= chase.restsUntilMs)
        Object.assign(chase, { awaitedUntilMs: nowMs + NEAR_MS, restsUntilMs: nowMs + NEAR_MS + REST_MS });
      if (nowMs < chase.awaitedUntilMs) limit = Math.min(limit, end);
    }
    return limit;
  }
}
