import {
  isServing,
  judgeFollowers,
  type FollowerWait,
  type LinkWait,
} from '../../../placement/model/index.ts';
import type { HeartbeatParams } from '../../node/index.ts';
import type { StateView } from '../../state/index.ts';
import { RecentTime } from './recent-time.ts';

/** How long each broker says that its appends have lately waited for each of its followers. */
export class FollowerWaitBook {
  readonly #state: StateView;
  readonly #byLeader = new Map<string, Map<string, RecentTime>>();

  constructor(state: StateView) {
    this.#state = state;
  }

  note({ broker, followerWaits = [] }: HeartbeatParams, nowMs: number): void {
    for (const wait of followerWaits) {
      if (!this.#state.brokers.has(wait.follower)) continue;
      const byFollower = this.#byLeader.getOrInsertComputed(broker, () => new Map());
      byFollower.getOrInsertComputed(wait.follower, () => new RecentTime()).add(wait, nowMs);
    }
  }

  forget(broker: string): void {
    this.#byLeader.delete(broker);
    for (const byFollower of this.#byLeader.values()) byFollower.delete(broker);
  }

  /** Returns the running brokers for which appends have waited lately. */
  list(nowMs: number): FollowerWait[] {
    const waitsOf = (byFollower: ReadonlyMap<string, RecentTime>): LinkWait[] =>
      [...byFollower].flatMap(([follower, recent]) => {
        const time = recent.read(nowMs);
        return time !== null && isServing(this.#state.brokers.get(follower)) ? { follower, ...time } : [];
      });
    return judgeFollowers(
      new Map(this.#byLeader.entries().map(([leader, waits]) => [leader, waitsOf(waits)])),
    );
  }
}
