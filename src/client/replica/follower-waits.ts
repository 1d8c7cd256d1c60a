import { MAX_FOLLOWER_WAITS, TypicalTime, type FollowerWaitMessage } from '../../protocol/index.ts';
import type { BrokerMetric } from '../metrics.ts';

/** How long the appends of all shards that this broker leads have waited for each follower. */
export class FollowerWaits {
  readonly #totals = new Map<string, { count: number; ms: number }>();
  readonly #unsent = new Map<string, TypicalTime>();

  readonly note = (follower: string, ms: number): void => {
    const total = this.#totals.getOrInsertComputed(follower, newTotal);
    total.count++;
    total.ms += ms;
    this.#unsent.getOrInsertComputed(follower, newTime).add(ms);
  };

  /** Returns the waits since the last call, for a heartbeat. If there are too many followers, the quickest are left out. */
  take(): FollowerWaitMessage[] {
    const waits = Array.from(this.#unsent, ([follower, time]) => ({ follower, ...time.read()! }));
    this.#unsent.clear();
    return waits.sort((a, b) => b.typicalMs - a.typicalMs).slice(0, MAX_FOLLOWER_WAITS);
  }

  metrics(): BrokerMetric[] {
    const counters = (name: string, help: string, read: (total: Total) => number): BrokerMetric[] =>
      Array.from(this.#totals, ([follower, total]) => ({
        name: `evenkeel_replica_${name}`,
        help,
        type: 'counter',
        labels: { follower },
        value: read(total),
      }));
    return [
      ...counters(
        'follower_waits_total',
        'Measured waits of appends for a follower in sync',
        ({ count }) => count,
      ),
      ...counters('follower_wait_seconds_total', 'The length of those waits', ({ ms }) => ms / 1_000),
    ];
  }
}

type Total = ReturnType<typeof newTotal>;

const newTotal = (): { count: number; ms: number } => ({ count: 0, ms: 0 });
const newTime = (): TypicalTime => new TypicalTime();
