import type { Clock } from '../../platform/clock.ts';
import { delaysShutdown, MAX_STOPPING_MS } from '../../../placement/model/broker/shutdown.ts';
import { EvenkeelError } from '../../errors.ts';
import { timedOut } from '../../platform/give-up.ts';
import { firstOf } from '../../platform/text/lists.ts';
import { sleep } from '../../platform/waits.ts';
import { Backoff } from '../../platform/backoff.ts';
import { DEFAULT_STOP_MS, type BrokerAnswers, type WatchedAssignment } from '../../protocol/index.ts';
import type { BrokerView } from './broker-view.ts';

/**
 * How long a broker tries to tell the cluster that its lease has ended, ms. That is long enough for a Raft
 * election.
 */
const FAREWELL_MS = 3_000;
/** How long a shutdown waits for the appends under way, ms. No new appends are accepted meanwhile. */
const QUIESCE_MS = 1_000;
const RECHECK_MS = 10;
const RETRY_MS = 100;
/**
 * The longest pause before a closing worker asks again whether it is still needed, ms. Each question adds a
 * line to the audit log.
 */
const ASK_AGAIN_MS = 2_000;

/** The options of a controlled shutdown. */
export interface CloseOptions {
  /** How long the hand-over may take: 0 to 300,000 ms, by default 20,000. Ending the lease takes up to 3 s more. */
  readonly timeoutMs?: number | undefined;
  /**
   * Called repeatedly after the hand-over until it returns `true`, for at most `quiesceMs`. From its first
   * call on, accept no more appends, and return whether all have their answers. That way no append fails on a
   * shard that could not be handed over.
   */
  readonly quiesce?: () => boolean;
  /** How long `quiesce` is waited for, ms; 1,000 by default. */
  readonly quiesceMs?: number;
}

/** The result of a controlled shutdown. */
export interface Closed {
  /** The shards that the broker still led at the end. They fail over if another copy is in sync. */
  readonly stillLed: readonly string[];
  /**
   * Whether the cluster has confirmed the end of the lease. If not, the cluster may wait for the lease to
   * expire.
   */
  readonly leaseEnded: boolean;
  /**
   * An error for each wait that was given up, which says what was left undone. It is absent if there were
   * none.
   */
  readonly gaveUp?: readonly EvenkeelError[];
}

/** What a shutdown uses of the broker's client. */
interface Session {
  readonly view: BrokerView;
  readonly incarnation: number | null;
  readonly isReady: boolean;
  readonly mayServeWithoutLease: boolean;
  hasLease(): boolean;
}

/**
 * The two waits of a controlled shutdown: for the hand-over, and for the end of the lease
 * (docs/spec/protocol.md). Each repeats its request, and has a time limit.
 */
export class Shutdown {
  /** An error for each wait that was given up. */
  readonly gaveUp: EvenkeelError[] = [];
  readonly #id: string;
  readonly #session: Session;
  readonly #clock: Clock;
  /** How much longer than usual the nodes let this worker stop, ms. */
  readonly #stopWaitMs: number;

  /**
   * Whether the node last said that this worker is still needed. A worker that does not watch the others
   * cannot tell by itself whether one could take its shards.
   */
  #isSaidToBeNeeded: boolean;
  readonly #pauses = new Backoff({ firstMs: RETRY_MS, maxMs: ASK_AGAIN_MS });
  #askAtMs = -Infinity;

  constructor(id: string, session: Session, clock: Clock, { seesOtherBrokers = true, stopWaitMs = 0 } = {}) {
    this.#stopWaitMs = stopWaitMs;
    this.#isSaidToBeNeeded = !seesOtherBrokers;
    this.#id = id;
    this.#session = session;
    this.#clock = clock;
  }

  /** Announces the shutdown, and waits until no shard needs the broker. Returns the shards that it still leads. */
  async handOver(
    announceWithin: (leftMs: number) => Promise<BrokerAnswers['shutdown']>,
    { timeoutMs = DEFAULT_STOP_MS, quiesce = () => true, quiesceMs = QUIESCE_MS }: CloseOptions,
  ): Promise<string[]> {
    const mostMs = MAX_STOPPING_MS + this.#stopWaitMs;
    if (!(timeoutMs >= 0 && timeoutMs <= mostMs)) {
      throw new EvenkeelError('invalid_argument', `timeoutMs must be 0 to ${mostMs}, not ${timeoutMs}`);
    }
    const session = this.#session;
    const { view } = session;
    const isAnnounced = (): boolean => {
      const row = view.brokers.get(this.#id);
      return row?.shutdown === 'stopping' && row.incarnation === session.incarnation;
    };
    const wasCutOff = this.#isCutOff;
    const beganAtMs = this.#clock.now();
    const announce = (): Promise<BrokerAnswers['shutdown']> =>
      announceWithin(Math.max(0, Math.round(beganAtMs + timeoutMs - this.#clock.now())));
    await this.#repeat(
      async () => (isAnnounced() && !this.#shouldAsk() ? null : this.#note(await announce())),
      () => this.#isCutOff || (isAnnounced() && !this.#isNeeded()),
      timeoutMs,
    );
    const needing = wasCutOff ? [] : this.#shardsInNeed();
    if (needing.length > 0) {
      const wait = {
        until: 'every shard can do without it',
        undone: `${this.#id} is still needed by ${firstOf(needing)}`,
        reasons: isAnnounced() ? [] : ['the cluster has not confirmed the shutdown'],
        afterwards: 'its leaderships fail over, and a shard below minInSync refuses appends',
      };
      this.gaveUp.push(timedOut(wait, Math.min(timeoutMs, Math.round(this.#clock.now() - beganAtMs))));
    }
    // Non-exclusive shards need no lease to finish their appends or saves. Nodes that return meanwhile must hear of
    // the stop, so that they move the shards that are done.
    const missedNodes = !session.isReady;
    const isQuiet = await this.#repeat(
      async () => (missedNodes && session.isReady && !isAnnounced() ? announce() : null),
      () => quiesce() || !(session.hasLease() || session.mayServeWithoutLease),
      quiesceMs,
    );
    if (!isQuiet && session.hasLease()) {
      const wait = {
        until: 'every append has its answer',
        undone: 'appends are under way',
        afterwards: 'their outcome is unknown',
      };
      this.gaveUp.push(timedOut(wait, quiesceMs));
    }
    return [...view.assignments.values()]
      .filter(({ leader }) => leader === this.#id)
      .map(({ shard }) => shard);
  }

  /** Gives the lease up, and then tells the cluster. Returns whether the cluster has answered. */
  async endLease(lease: { giveUp(): void }, tell: () => Promise<unknown>): Promise<boolean> {
    const limitMs = this.#isCutOff ? 0 : FAREWELL_MS;
    lease.giveUp();
    let isTold = false;
    const isOver = await this.#repeat(
      () => tell().then(() => (isTold = true)),
      () => isTold || this.#session.incarnation === null,
      limitMs,
    );
    if (!isOver && limitMs > 0) {
      const wait = {
        until: 'the cluster confirms the end of the lease',
        undone: 'no node has answered',
        afterwards: `the cluster waits for the lease of ${this.#id} to expire`,
      };
      this.gaveUp.push(timedOut(wait, limitMs));
    }
    return isTold;
  }

  /** Whether the broker has neither a connection nor a lease. Waiting for the cluster is then useless. */
  get #isCutOff(): boolean {
    return !this.#session.isReady && !this.#session.hasLease();
  }

  /**
   * Whether to ask the node again if the worker is still needed. A hand-over in flight already shows that it
   * is.
   */
  #shouldAsk(): boolean {
    const rows = [...this.#session.view.assignments.values()];
    return (
      this.#isSaidToBeNeeded && this.#clock.now() >= this.#askAtMs && rows.every(({ move }) => move === null)
    );
  }

  /** Records the node's answer to `shutdown`. */
  #note({ needed = false }: BrokerAnswers['shutdown']): void {
    this.#isSaidToBeNeeded &&= needed;
    this.#askAtMs = this.#clock.now() + this.#pauses.next();
  }

  #needs(row: WatchedAssignment): boolean {
    const takesPart = row.leader === this.#id || row.move?.to === this.#id;
    return (this.#isSaidToBeNeeded && takesPart) || delaysShutdown(row, this.#id, this.#session.view.brokers);
  }

  #isNeeded(): boolean {
    for (const row of this.#session.view.assignments.values()) if (this.#needs(row)) return true;
    return false;
  }

  #shardsInNeed(): string[] {
    return [...this.#session.view.assignments.values()]
      .filter((row) => this.#needs(row))
      .map(({ shard }) => shard);
  }

  /**
   * Repeats a request, one at a time, until `isDone` or the time limit. A request that hangs does not extend
   * the limit.
   *
   * @returns Whether `isDone` became true in time.
   */
  async #repeat(send: () => Promise<unknown>, isDone: () => boolean, limitMs: number): Promise<boolean> {
    const clock = this.#clock;
    const untilMs = clock.now() + limitMs;
    let sendAtMs = -Infinity;
    const rest = (): void => void (sendAtMs = clock.now() + RETRY_MS);
    while (!isDone()) {
      if (clock.now() >= untilMs) return false;
      if (clock.now() >= sendAtMs) {
        sendAtMs = Infinity;
        send().then(rest, rest);
      }
      await sleep(clock, RECHECK_MS);
    }
    return true;
  }
}
