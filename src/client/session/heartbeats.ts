import type { Clock } from '../../platform/clock.ts';
import { EvenkeelError } from '../../errors.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { BrokerAnswers } from '../../protocol/index.ts';
import { REQUEST_TIMEOUT_MS, type BrokerConnection } from './broker-connection.ts';
import { LEASE_RESERVE, type Lease } from './lease.ts';

/** With this many heartbeats unanswered on a connection, the client sends no more on it. */
const MAX_BEATS_UNANSWERED = 4;
/**
 * A slow node is waited for this many times as long as its slowest recent answer took, and for two leases at
 * most. Under overload all nodes are slow, and switching nodes would only add to their work.
 */
const PATIENCE = 3;
/** With each answer, the remembered slowest time shrinks by this factor. */
const DECAY = 0.75;

interface HeartbeatOptions {
  readonly connection: BrokerConnection;
  readonly clock: Clock;
  readonly lease: Lease;
  readonly registered: BrokerAnswers['register'];
  /** How long the node took to answer `register`. */
  readonly registerMs: number;
  /** Returns the further fields of a heartbeat. */
  readonly fields: () => object;
  /**
   * Whether the broker's view is still older than this revision. A lease that starts at that revision must
   * wait until it is not.
   */
  readonly lags: (revision: number) => boolean;
  readonly onAnswer: (answer: BrokerAnswers['heartbeat']) => void;
  /** Called when the process was paused for at least `stalledMs`, and its lease is over or nearly so. */
  readonly onStall?: (stalledMs: number) => void;
  /** Called when this connection no longer renews the lease, and should be replaced. */
  readonly onUseless: () => void;
}

/** Renews the lease of one registration over one connection, from `start` to `stop`. */
export class Heartbeats {
  readonly #options: HeartbeatOptions;
  #unanswered = 0;
  #renewedAtMs: number;
  /** When the next heartbeat is due at the latest. */
  #dueAtMs = Infinity;
  /**
   * The lease and the heartbeat interval from the latest answer. Overloaded nodes grant longer leases, and
   * ask for fewer heartbeats.
   */
  #pace: { readonly leaseMs: number; readonly heartbeatMs: number };
  /**
   * The slowest recent answer, ms. Until the first one it is `null`, and the time of `register` is used,
   * which an election can make long.
   */
  #slowestMs: number | null = null;
  /**
   * The revision that the view must reach before answers renew the lease again. Until then, the view may show
   * shards that the broker has lost.
   */
  #awaitedRevision: number | null = null;
  /** The timer of the next heartbeat. It is set from `start` to `stop`. */
  readonly #timer: ResettableTimer;

  constructor(options: HeartbeatOptions) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
    this.#renewedAtMs = options.clock.now();
    this.#pace = options.registered;
  }

  start(): void {
    this.#beat();
  }

  stop(): void {
    this.#noteStall();
    this.#timer.clear();
  }

  /** Call this when the view has changed. */
  viewChanged(): void {
    if (this.#awaitedRevision === null || this.#options.lags(this.#awaitedRevision)) return;
    this.#awaitedRevision = null;
    this.#beat();
  }

  #noteStall(): void {
    const { clock, lease, onStall } = this.#options;
    const lateMs = clock.now() - this.#dueAtMs;
    if (lateMs >= this.#pace.heartbeatMs && lease.leftMs() <= LEASE_RESERVE.inOrder * this.#pace.leaseMs)
      onStall?.(Math.round(lateMs));
  }

  #beat(): void {
    const { clock, connection, lease, registered, lags, onAnswer, onUseless } = this.#options;
    const { incarnation, marginMs } = registered;
    const { heartbeatMs, leaseMs } = this.#pace;
    this.#noteStall();
    this.#dueAtMs = clock.now() + heartbeatMs;
    this.#timer.set(() => this.#beat(), heartbeatMs);
    // The broker switches to another node if this one is silent, or has renewed nothing for a whole lease.
    const nowMs = clock.now();
    const patienceMs = Math.min(PATIENCE * (this.#slowestMs ?? this.#options.registerMs), 2 * leaseMs);
    const isSilent = nowMs - connection.heardAtMs > Math.max(leaseMs / 2, patienceMs);
    if (isSilent || nowMs - this.#renewedAtMs > Math.max(leaseMs, patienceMs)) {
      onUseless();
      return;
    }
    if (this.#unanswered >= MAX_BEATS_UNANSWERED) return;
    const sentAt = lease.moment();
    this.#unanswered++;
    const answered = (answer: BrokerAnswers['heartbeat']): void => {
      if (!this.#timer.isSet) return;
      this.#unanswered--;
      this.#slowestMs = Math.max(clock.now() - nowMs, DECAY * (this.#slowestMs ?? 0));
      this.#pace = { leaseMs: answer.leaseMs, heartbeatMs: answer.heartbeatMs ?? registered.heartbeatMs };
      if (this.#pace.heartbeatMs < heartbeatMs)
        this.#timer.set(() => this.#beat(), Math.max(0, nowMs + this.#pace.heartbeatMs - clock.now()));
      // While the lease is valid the broker cannot have been declared down, so its view need not catch up
      // first.
      const from = lease.isValid() ? 0 : (answer.leaseFromRevision ?? 0);
      this.#awaitedRevision = lags(from) ? from : null;
      if (this.#awaitedRevision === null) {
        this.#renewedAtMs = clock.now();
        lease.renew(sentAt, { leaseMs: answer.leaseMs, marginMs });
      }
      onAnswer(answer);
    };
    const refused = (error: unknown): void => {
      if (!this.#timer.isSet) return;
      this.#unanswered--;
      const code = error instanceof EvenkeelError ? error.code : null;
      // A broker that is leaving has ended its registration itself, and waits for the answer on this connection.
      if (!lease.isGivenUp && (code === 'must_register' || code === 'stale_incarnation')) onUseless();
    };
    // `refused` is the second argument of `then`, so that an error thrown by a handler does not count as a
    // refusal.
    unawaited(
      connection
        .request(
          'heartbeat',
          { incarnation, ...this.#options.fields() },
          Math.max(leaseMs, REQUEST_TIMEOUT_MS),
        )
        .then(answered, refused),
    );
  }
}
