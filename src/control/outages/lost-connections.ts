import { isServing, splitShard } from '../../../placement/model/index.ts';
import type { SessionParams } from '../../node/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { rowsWithCopyOn, type StateView } from '../../state/index.ts';
import type { Liveness } from '../leases/liveness.ts';

/**
 * How long a broker whose connection has closed has to reconnect through any node, ms. A running broker makes
 * its first attempt within 50 ms.
 */
export const RETURN_MS = 250;
/** Connections that close within this time of each other may have a common cause, ms. */
const TOGETHER_MS = 1_000;
/**
 * If this fraction of the brokers, and at least two, lose their connections together, the cause is probably
 * not the brokers. None of them is then declared down early.
 */
const MANY = 0.1;
/**
 * A timer that fires this late shows that this process was stalled, so a broker's reconnection may still be
 * unread, ms.
 */
const LATE_MS = 50;

interface Close extends SessionParams {
  readonly atMs: number;
}

/**
 * Finds the brokers that are probably gone, so that the shards of non-exclusive resources need not wait for a
 * timeout (docs/internals/exclusive.md). A wrong guess is safe, because exclusive shards still wait until the
 * broker's lease has ended.
 */
export class LostConnections {
  readonly #state: StateView;
  readonly #liveness: Liveness;
  readonly #clock: Clock;
  readonly #onGone: (broker: string, incarnation: number) => void;
  readonly #timer: ResettableTimer;
  /**
   * When each broker's connection last closed, the oldest first. An entry is kept until `TOGETHER_MS` after
   * its close was judged.
   */
  readonly #recent = new Map<string, number>();
  /**
   * The closed connections that are not judged yet, the oldest first. The timer is set whenever this list is
   * not empty.
   */
  readonly #open: Close[] = [];

  constructor(
    {
      state,
      liveness,
      clock,
    }: { readonly state: StateView; readonly liveness: Liveness; readonly clock: Clock },
    onGone: (broker: string, incarnation: number) => void,
  ) {
    this.#state = state;
    this.#liveness = liveness;
    this.#clock = clock;
    this.#onGone = onGone;
    this.#timer = new ResettableTimer(clock);
  }

  /** Notes that a connection was closed from the broker's end. */
  note(session: SessionParams): void {
    const row = this.#state.brokers.get(session.broker);
    // Ignore a broker that has already said goodbye, because it closes its connection too.
    if (row?.incarnation !== session.incarnation || !isServing(row)) return;
    const atMs = this.#clock.now();
    for (const [broker, closedAtMs] of this.#recent) {
      if (closedAtMs >= atMs - TOGETHER_MS - RETURN_MS) break;
      this.#recent.delete(broker);
    }
    this.#recent.delete(session.broker);
    this.#recent.set(session.broker, atMs);
    if (session.session.nonExclusive !== true || !this.#liveness.wasJustHeard(session)) return;
    if (this.#open.push({ ...session, atMs }) === 1) this.#judgeIn(RETURN_MS);
  }

  close(): void {
    this.#timer.clear();
  }

  #judgeIn(delayMs: number, { mayBeLate } = { mayBeLate: true }): void {
    const dueAtMs = this.#clock.now() + delayMs;
    this.#timer.set(() => {
      if (mayBeLate && this.#clock.now() - dueAtMs > LATE_MS) this.#judgeIn(LATE_MS, { mayBeLate: false });
      else this.#judge();
    }, delayMs);
  }

  #judge(): void {
    const nowMs = this.#clock.now();
    const waiting = this.#open.findIndex(({ atMs }) => nowMs - atMs < RETURN_MS - 1);
    const due = this.#open.splice(0, waiting === -1 ? this.#open.length : waiting);
    const serving = [...this.#state.brokers.values()].filter(isServing);
    const isAlone = this.#recent.size < Math.max(2, MANY * serving.length);
    if (isAlone && serving.some((row) => this.#liveness.sessionLives(row)))
      for (const close of due) if (this.#isGone(close)) this.#onGone(close.broker, close.incarnation);
    const [next] = this.#open;
    if (next !== undefined) this.#judgeIn(next.atMs + RETURN_MS - nowMs);
  }

  #isGone({ broker, incarnation }: Close): boolean {
    const { brokers, resources } = this.#state;
    const row = brokers.get(broker);
    if (row?.incarnation !== incarnation || !isServing(row) || row.damping !== undefined) return false;
    // The broker is not gone if it has reconnected, or if the registration of its next process is under way.
    if (this.#liveness.sessionLives(row) || !this.#liveness.mayLease(broker)) return false;
    return rowsWithCopyOn(this.#state, broker).some(
      ({ shard }) => resources.get(splitShard(shard).resource)?.exclusive === false,
    );
  }
}
