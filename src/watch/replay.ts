import type { ChangeSet } from '../state/index.ts';
import type { ChangeFeed } from './ring.ts';

/** Short revisions from the past that a watch sends in one turn of the event loop: a few milliseconds. */
export const REPLAY_PER_TURN = 64;
/** A longer revision counts once for each this many changes. */
const CHANGES_PER_REVISION = 16;

/** Spreads the backlog of one watch over turns. In one piece, a whole ring would hold up Raft for most of a second. */
export class Replay {
  readonly #feed: Pick<ChangeFeed, 'revision'>;
  #left = 0;
  /** The feed's revision when the last turn was used up. */
  #pausedAt: number | null = null;

  constructor(feed: Pick<ChangeFeed, 'revision'>) {
    this.#feed = feed;
  }

  /** Call it before each subscription. Revisions that came during a pause are extra, so that the watch gains on them. */
  beginTurn(): void {
    const { revision } = this.#feed;
    this.#left = REPLAY_PER_TURN + revision - (this.#pausedAt ?? revision);
    this.#pausedAt = null;
  }

  /** Whether the set may be sent in this turn. The newest always may. If not, subscribe again in a later turn. */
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
