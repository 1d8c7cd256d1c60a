import type { ChangeSet } from '../state/index.ts';
import type { ChangeFeed } from './ring.ts';

/**
 * How many short past revisions a watch sends in one turn of the event loop, which takes a few milliseconds.
 */
export const REPLAY_PER_TURN = 64;
/** A long revision counts as one short revision for every this many changes. */
const CHANGES_PER_REVISION = 16;

/**
 * Spreads the backlog of one watch over turns of the event loop. Sent in one piece, a whole ring would block
 * Raft for most of a second.
 */
export class Replay {
  readonly #feed: Pick<ChangeFeed, 'revision'>;
  #left = 0;
  /** The feed's revision when the last turn was used up. */
  #pausedAt: number | null = null;

  constructor(feed: Pick<ChangeFeed, 'revision'>) {
    this.#feed = feed;
  }

  /**
   * Resets the allowance for a new turn. Revisions that arrived during the pause are added to it, so that the
   * watch catches up. Call it before each subscription.
   */
  beginTurn(): void {
    const { revision } = this.#feed;
    this.#left = REPLAY_PER_TURN + revision - (this.#pausedAt ?? revision);
    this.#pausedAt = null;
  }

  /**
   * Whether the change set may be sent in this turn. The newest set always may. If not, subscribe again in a
   * later turn.
   */
  admits({ revision, changes }: ChangeSet): boolean {
    if (revision === this.#feed.revision) return true;
    if (this.#left <= 0) {
      this.#pausedAt = this.#feed.revision;
      return false;
    }
    this.#left -= Math.ceil(changes.length / CHANGES_PER_REVISION);
    return true;
  }
}
