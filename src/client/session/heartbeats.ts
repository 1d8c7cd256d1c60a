import type { Clock } from '../../platform/clock.ts';
import { EvenkeelError } from '../../errors.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { BrokerAnswers } from '../../protocol/index.ts';
import { REQUEST_TIMEOUT_MS, type BrokerConnection } from './broker-connection.ts';
import { LEASE_RESERVE, type Lease, type Moment } from './lease.ts';

/** With this many heartbeats unanswered on a connection, the client sends no more on it. */
const MAX_BEATS_UNANSWERED = 4;
/**
 * A slow node is waited for this many times as long as its slowest recent answer took, and for two leases at
 * most. Under overload all nodes are slow, and switching nodes would only add to their work.
 */
const PATIENCE = 3;
/** With each answer, the remembered slowest time shrinks by this factor. */
const DECAY = 0.75;
/** The shortest time between a heartbeat and one that `beatSoon` asks for, ms. */
const SOONEST_MS = 50;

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

/** A heartbeat that waits for its answer. */
interface SentBeat {
  readonly atMs: number;
  /** When the heartbeat was sent, in the form from which the lease counts. */
  readonly moment: Moment;
  /** The interval between heartbeats at that time. */
  readonly heartbeatMs: number;
  readonly onAnswers: readonly (() => void)[];
}

/** Renews the lease of one registration over one connection, from `start` to `stop`. */
export class Heartbeats {
  readonly #options: HeartbeatOptions;
  #unanswered = 0;
  #renewedAtMs: number;
  #beatAtMs = -Infinity;
  /** Who waits for the answer to the next heartbeat. It is `null` unless `beatSoon` has asked for one. */
  #onAnswers: (() => void)[] | null = null;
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

  /** Sends the next heartbeat at once, because it has news. */
  beatNow(): void {
    if (this.#timer.isSet) this.#beat();
  }

  /** Like `beatNow`, for news that may come often. `onAnswer` is called only if that heartbeat is accepted. */
  beatSoon(onAnswer?: () => void): void {
    if (!this.#timer.isSet) return;
    if (this.#onAnswers === null)
      this.#timer.set(
        () => this.#beat(),
        Math.max(0, this.#beatAtMs + SOONEST_MS - this.#options.clock.now()),
      );
    this.#onAnswers ??= [];
    if (onAnswer !== undefined) this.#onAnswers.push(onAnswer);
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
    const { clock, connection, lease, registered, onUseless } = this.#options;
    const { heartbeatMs, leaseMs } = this.#pace;
    this.#noteStall();
    this.#dueAtMs = clock.now() + heartbeatMs;
    this.#timer.set(() => this.#beat(), heartbeatMs);
    const nowMs = (this.#beatAtMs = clock.now());
    const onAnswers = this.#onAnswers;
    this.#onAnswers = null;
    if (this.#isNodeUseless(nowMs)) return onUseless();
    if (this.#unanswered >= MAX_BEATS_UNANSWERED) return;

    const sent: SentBeat = { atMs: nowMs, moment: lease.moment(), heartbeatMs, onAnswers: onAnswers ?? [] };
    this.#unanswered++;
    const fields = {
      incarnation: registered.incarnation,
      ...(onAnswers && { urgent: true }),
      ...this.#options.fields(),
    };
    // Refusals are handled by the second argument of `then`, so that an error thrown by a handler does not
    // count as a refusal.
    unawaited(
      connection.request('heartbeat', fields, Math.max(leaseMs, REQUEST_TIMEOUT_MS)).then(
        (answer) => this.#answered(sent, answer),
        (error: unknown) => this.#refused(error),
      ),
    );
  }

  /**
   * Whether the broker should switch to another node, because this one is silent or has renewed nothing for a
   * whole lease. A node that has been slow lately gets more time.
   */
  #isNodeUseless(nowMs: number): boolean {
    const { leaseMs } = this.#pace;
    const patienceMs = Math.min(PATIENCE * (this.#slowestMs ?? this.#options.registerMs), 2 * leaseMs);
    const isSilent = nowMs - this.#options.connection.heardAtMs > Math.max(leaseMs / 2, patienceMs);
    return isSilent || nowMs - this.#renewedAtMs > Math.max(leaseMs, patienceMs);
  }

  #answered(sent: SentBeat, answer: BrokerAnswers['heartbeat']): void {
    if (!this.#timer.isSet) return;
    const { clock, lease, registered, lags, onAnswer } = this.#options;
    this.#unanswered--;
    this.#slowestMs = Math.max(clock.now() - sent.atMs, DECAY * (this.#slowestMs ?? 0));
    this.#pace = { leaseMs: answer.leaseMs, heartbeatMs: answer.heartbeatMs ?? registered.heartbeatMs };
    // If the nodes ask for more frequent heartbeats, the timer that is set would fire too late.
    if (this.#pace.heartbeatMs < sent.heartbeatMs && this.#onAnswers === null)
      this.#timer.set(() => this.#beat(), Math.max(0, sent.atMs + this.#pace.heartbeatMs - clock.now()));
    // While the lease is valid the broker cannot have been declared down, so its view need not catch up
    // first.
    const from = lease.isValid() ? 0 : (answer.leaseFromRevision ?? 0);
    this.#awaitedRevision = lags(from) ? from : null;
    if (this.#awaitedRevision === null) {
      this.#renewedAtMs = clock.now();
      lease.renew(sent.moment, { leaseMs: answer.leaseMs, marginMs: answer.marginMs ?? registered.marginMs });
    }
    onAnswer(answer);
    for (const call of sent.onAnswers) call();
  }

  #refused(error: unknown): void {
    if (!this.#timer.isSet) return;
    this.#unanswered--;
    const code = error instanceof EvenkeelError ? error.code : null;
    const isRegistrationOver = code === 'must_register' || code === 'stale_incarnation';
    // A broker that is leaving has ended its registration itself, and waits for the answer on this connection.
    if (isRegistrationOver && !this.#options.lease.isGivenUp) this.#options.onUseless();
  }
}
