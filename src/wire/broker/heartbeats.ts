import { hasFeature } from '../../../placement/model/features.ts';
import { EvenkeelError } from '../../errors.ts';
import type { ControlNode, HeartbeatAnswer, HeartbeatParams } from '../../node/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';

/** A node passes heartbeats on at most this often in each `heartbeatMs`. */
const CALLS_PER_HEARTBEAT = 4;
/** The most heartbeats in one call. */
const MAX_GATHERED = 1_000;

/** The heartbeat of a broker that has nothing else to say. */
export interface PlainHeartbeat {
  readonly params: HeartbeatParams;
  readonly heartbeatMs: number;
  /** The leader must not hear a session after it was told of its end. */
  readonly isConnected: () => boolean;
}

interface Waiting extends PlainHeartbeat {
  readonly resolve: (answer: HeartbeatAnswer | Promise<HeartbeatAnswer>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Lets the heartbeats of this node's brokers share a call to the Raft leader, and so a quorum round. A heartbeat goes at
 * once if the last call is long enough ago. The wait cannot lengthen a lease, which counts from when the broker has sent.
 */
export class HeartbeatGatherer {
  readonly #node: Pick<ControlNode, 'askLeader' | 'state'>;
  readonly #clock: Clock;
  readonly #deadlineMs: number;
  readonly #timer: ResettableTimer;
  #waiting: Waiting[] = [];
  #calledAtMs = -Infinity;

  constructor(node: Pick<ControlNode, 'askLeader' | 'state'>, clock: Clock, deadlineMs: number) {
    this.#node = node;
    this.#clock = clock;
    this.#deadlineMs = deadlineMs;
    this.#timer = new ResettableTimer(clock);
  }

  /** Settles as if the heartbeat had a call of its own. */
  send(heartbeat: PlainHeartbeat): Promise<HeartbeatAnswer> {
    if (!hasFeature(this.#node.state, 'gatheredHeartbeats')) return this.#sendAlone(heartbeat);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject, ...heartbeat });
      const waitMs = this.#calledAtMs + heartbeat.heartbeatMs / CALLS_PER_HEARTBEAT - this.#clock.now();
      if (waitMs <= 0 || this.#waiting.length >= MAX_GATHERED) this.flush();
      else if (!this.#timer.isSet) this.#timer.set(() => this.flush(), waitMs);
    });
  }

  /** Passes on the heartbeats that wait. */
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
      // Refusals are rare, and a call of its own brings the cause.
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
