import { EvenkeelError } from '../../errors.ts';
import type { ControlNode, HeartbeatAnswer, HeartbeatParams } from '../../node/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';

/**
 * A node forwards its brokers' heartbeats to the Raft leader at most this many times in each `heartbeatMs`.
 */
const CALLS_PER_HEARTBEAT = 4;
/** The most heartbeats in one call. */
const MAX_GATHERED = 1_000;

/** A heartbeat that reports no trouble, and can therefore wait for others. */
export interface PlainHeartbeat {
  readonly params: HeartbeatParams;
  readonly heartbeatMs: number;
  /**
   * Whether the broker's connection is still open. A heartbeat must not reach the Raft leader after the news
   * that its session has ended.
   */
  readonly isConnected: () => boolean;
}

interface Waiting extends PlainHeartbeat {
  readonly resolve: (answer: HeartbeatAnswer | Promise<HeartbeatAnswer>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Batches the heartbeats of this node's brokers into one call to the Raft leader, so that they share a quorum
 * round. A heartbeat is sent at once if the last call was long enough ago. The wait cannot lengthen a lease,
 * because a lease counts from the moment when the broker sent the heartbeat.
 */
export class HeartbeatGatherer {
  readonly #node: Pick<ControlNode, 'askLeader'>;
  readonly #clock: Clock;
  readonly #deadlineMs: number;
  readonly #timer: ResettableTimer;
  #waiting: Waiting[] = [];
  #calledAtMs = -Infinity;

  constructor(node: Pick<ControlNode, 'askLeader'>, clock: Clock, deadlineMs: number) {
    this.#node = node;
    this.#clock = clock;
    this.#deadlineMs = deadlineMs;
    this.#timer = new ResettableTimer(clock);
  }

  /** Sends a heartbeat, alone or in a batch. The result is the same in both cases. */
  send(heartbeat: PlainHeartbeat): Promise<HeartbeatAnswer> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject, ...heartbeat });
      const waitMs = this.#calledAtMs + heartbeat.heartbeatMs / CALLS_PER_HEARTBEAT - this.#clock.now();
      if (waitMs <= 0 || this.#waiting.length >= MAX_GATHERED) this.flush();
      else if (!this.#timer.isSet) this.#timer.set(() => this.flush(), waitMs);
    });
  }

  /** Sends the heartbeats that wait. */
  flush(): void {
    this.#timer.clear();
    this.#calledAtMs = this.#clock.now();
    const waiting = this.#waiting;
    this.#waiting = [];
    const together = waiting.length > 1 ? waiting.filter((each) => each.isConnected()) : [];
    for (const each of waiting)
      if (together.length === 0 || !each.isConnected()) each.resolve(this.#sendAlone(each));
    if (together.length > 0) unawaited(this.#sendTogether(together));
  }

  async #sendTogether(waiting: readonly Waiting[]): Promise<void> {
    try {
      const sessions = waiting.map(({ params }) => params);
      const answers = await this.#node.askLeader('broker.heartbeats', { sessions }, this.#deadlineMs);
      // A heartbeat that was refused in the batch is sent again alone, because only a call of its own returns
      // the cause. Refusals are rare.
      waiting.forEach((each, i) => each.resolve(answers[i] ?? this.#sendAlone(each)));
    } catch (error) {
      for (const { reject } of waiting) reject(error);
    }
  }

  #sendAlone({ params, isConnected }: PlainHeartbeat): Promise<HeartbeatAnswer> {
    return isConnected()
      ? this.#node.askLeader('broker.heartbeat', params, this.#deadlineMs)
      : Promise.reject(new EvenkeelError('unavailable', 'the connection has closed'));
  }
}
