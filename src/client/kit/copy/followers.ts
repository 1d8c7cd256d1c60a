import { bytesOf } from '../storage/sizes.ts';
import type { StoredRecord } from '../storage/storage.ts';
import type { FollowRequest } from './comparisons.ts';
import { Follower, type Leader } from './follower.ts';
import type { Need } from './pacer.ts';

/** After a copy is told to begin at the log's start, the leader does not trim for this long, ms. */
const BEGINNING_MS = 5_000;

/** The copies that follow one leadership, keyed by broker. */
export class Followers {
  readonly #byBroker = new Map<string, Follower>();
  readonly #leader: Leader;
  /** For each broker, until when trims wait for its copy to begin at the log's start. */
  readonly #beginning = new Map<string, number>();

  constructor(leader: Leader) {
    this.#leader = leader;
  }

  get(broker: string): Follower | undefined {
    return this.#byBroker.get(broker);
  }

  add(request: FollowRequest): void {
    const follower = new Follower(request, this.#leader);
    this.remove((broker) => broker === request.broker);
    this.#beginning.delete(request.broker);
    this.#byBroker.set(request.broker, follower);
    follower.sendNext();
  }

  remove(fits: (broker: string) => boolean = () => true): void {
    for (const [broker, follower] of this.#byBroker) {
      if (!fits(broker)) continue;
      this.#byBroker.delete(broker);
      follower.close();
    }
  }

  /**
   * Pauses trims until a copy has begun at the log's start. A copy that keeps failing blocks trims for at
   * most half of the time.
   */
  expectAtStart(broker: string): void {
    const nowMs = this.#leader.clock.now();
    if (nowMs > (this.#beginning.get(broker) ?? -Infinity) + BEGINNING_MS)
      this.#beginning.set(broker, nowMs + BEGINNING_MS);
  }

  /** The lowest offset that any copy which is catching up still needs. */
  get needFrom(): number {
    const { clock, log } = this.#leader;
    if (this.#beginning.values().some((untilMs) => clock.now() < untilMs)) return log.start;
    return Math.min(...Array.from(this.#byBroker.values(), ({ needsFrom }) => needsFrom));
  }

  takeNeed(): Need | null {
    let most: Need | null = null;
    for (const follower of this.#byBroker.values()) {
      most = follower.takeNeed() ?? most;
      if (most?.kind === 'lastGap') break;
    }
    return most;
  }

  appended(records: readonly StoredRecord[]): void {
    const amount = { records: records.length, bytes: bytesOf(records) };
    for (const follower of this.#byBroker.values()) follower.appended(amount);
  }

  shareAcknowledged(): void {
    for (const follower of this.#byBroker.values()) follower.shareAcknowledged();
  }

  sendToAll(): void {
    for (const follower of this.#byBroker.values()) follower.sendNext();
  }
}
