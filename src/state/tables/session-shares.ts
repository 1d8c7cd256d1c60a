/**
 * A principal with more unused sessions than this loses those first. Up to this many are spared, since a
 * client uses its session only a moment after opening it.
 */
export const SPARED_UNUSED_SESSIONS = 500;

interface Share {
  /** The principal's sessions in order of last use, the oldest first. */
  readonly sessions: Set<number>;
  /** The principal's sessions that have had no request, the oldest first. */
  readonly unused: Set<number>;
  bytes: number;
}

/**
 * Tracks each principal's share of the session table. It is all derived from the rows, so a snapshot restores
 * it.
 */
export class SessionShares {
  readonly #byOwner = new Map<string, Share>();

  /** Notes that a session is its owner's most recent one. */
  place(owner: string, session: number, isUsed: boolean): void {
    const share = this.#byOwner.get(owner) ?? { sessions: new Set(), unused: new Set(), bytes: 0 };
    this.#byOwner.set(owner, share);
    share.sessions.delete(session);
    share.sessions.add(session);
    if (isUsed) share.unused.delete(session);
    else share.unused.add(session);
  }

  /** Adds to the bytes of an owner's stored answers. `bytes` is negative if answers are deleted. */
  grow(owner: string, bytes: number): void {
    const share = this.#byOwner.get(owner);
    if (share !== undefined) share.bytes += bytes;
  }

  remove(owner: string, session: number): void {
    const share = this.#byOwner.get(owner);
    share?.sessions.delete(session);
    share?.unused.delete(session);
    if (share?.sessions.size === 0) this.#byOwner.delete(owner);
  }

  /**
   * Chooses the session to remove from a full table. It is one of `actor` if that principal has used its fair
   * share, and otherwise one of the principal with the most.
   * @returns `undefined` if all principals are below their fair share.
   */
  victim(actor: string, scarce: 'sessions' | 'bytes', fair: number): number | undefined {
    const sizeOf = (share?: Share): number => {
      if (share === undefined || share.sessions.size < 2) return 0;
      return scarce === 'bytes' ? share.bytes : share.sessions.size;
    };
    let payer = actor;
    let most = sizeOf(this.#byOwner.get(actor));
    if (most < fair) {
      for (const [owner, share] of this.#byOwner) {
        const size = sizeOf(share);
        if (size > most || (size === most && owner < payer)) {
          payer = owner;
          most = size;
        }
      }
    }
    const share = this.#byOwner.get(payer);
    if (share === undefined || most < fair) return undefined;
    const [oldest] = share.unused.size > SPARED_UNUSED_SESSIONS ? share.unused : share.sessions;
    return oldest;
  }
}
