import { isServing } from '../../../placement/model/broker/broker.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import {
  LINK_REPORTED_AFTER_MS,
  MAX_LINKS,
  type LinksMessage,
  type WatchedBroker,
} from '../../protocol/index.ts';
import type { BrokerView } from '../session/broker-view.ts';
import type { BrokerLog } from './log.ts';

/** The pause between two checks of one broker, ms: after a failure, for a leader that nothing else watches, and otherwise. */
const AGAIN_AFTER_MS = { failure: 1_000, unheard: 2_000, success: 5_000 };

/** The outcome of one check. */
export interface Probed {
  readonly address: string;
  /** Why the link is of no use, or `null` if the broker has answered. */
  readonly reason: string | null;
  /** Set if the failure is in the log already. */
  readonly isLogged?: boolean;
}

/** How a layer reaches other brokers. */
export interface Prober {
  /**
   * Makes one check. It resolves with `null` if it has nothing to check the broker with, and never rejects.
   *
   * @param isFailing Whether the last check of this registration has failed.
   */
  probe(broker: WatchedBroker, isFailing: boolean): Promise<Probed | null>;
  /** Set if the layer keeps a connection to each leader, and calls `suspect` when one fails. Otherwise checks watch the leaders. */
  readonly hasConnections?: true;
  /** How long checks must have failed before the cluster is told, ms; 0 by default. */
  readonly graceMs?: number;
}

interface LinkChecksOptions {
  readonly self: string;
  readonly clock: Clock;
  readonly log: BrokerLog;
  readonly view: BrokerView;
  readonly prober: Prober;
  /** Called with the first result of a check that the nodes wait for. */
  readonly onNews: () => void;
}

/** The result of the last check of one registration of a broker. */
interface Result {
  readonly incarnation: number;
  readonly address: string;
  /** `null` if the broker has answered. */
  readonly failure: { readonly reason: string; readonly sinceMs: number } | null;
}

interface Watched {
  readonly timer: ResettableTimer;
  /** Whether a connection for copying has failed, and no check has passed since. */
  isSuspect: boolean;
  isRunning: boolean;
  isLogged: boolean;
  result: Result | null;
}

/**
 * Finds out which other brokers this one cannot reach, and says so in the log and in heartbeats. It checks a broker for
 * as long as the nodes ask for that. It checks the leader of a durable shard from a failed connection until a check
 * passes, or all the time if the layer has no connections of its own.
 */
export class LinkChecks {
  readonly #options: LinkChecksOptions;
  readonly #watched = new Map<string, Watched>();
  #asked: readonly string[] = [];
  /** The leaders that nothing but the checks watches, as of the last heartbeat. */
  #unheard: ReadonlySet<string> = new Set();
  #isClosed = false;

  constructor(options: LinkChecksOptions) {
    this.#options = options;
  }

  /** Called when a connection to a leader has been lost, or could not be opened. */
  suspect(broker: string): void {
    if (this.#watched.get(broker)?.isSuspect === true || !this.#followedLeaders().has(broker)) return;
    const watched = this.#watch(broker);
    watched.isSuspect = true;
    unawaited(this.#check(broker, watched));
  }

  /** Called about once for each heartbeat. */
  beat(): void {
    if (this.#options.prober.hasConnections) return;
    this.#unheard = this.#followedLeaders();
    for (const broker of this.#unheard) this.#begin(broker);
  }

  /** Takes the brokers that the answer to a heartbeat asks this one to check. */
  ask(brokers: readonly string[]): void {
    this.#asked = brokers;
    for (const broker of brokers) this.#begin(broker);
    for (const [broker, watched] of this.#watched) this.#dropIfDone(broker, watched);
  }

  report(): LinksMessage {
    const nowMs = this.#options.clock.now();
    const { graceMs = 0 } = this.#options.prober;
    const results = [...this.#watched].flatMap(([broker, { result }]) =>
      result ? { broker, ...result } : [],
    );
    const failing = results.flatMap(({ failure, ...link }) =>
      failure && nowMs - failure.sinceMs >= graceMs
        ? { ...link, reason: failure.reason, forMs: Math.round(nowMs - failure.sinceMs) }
        : [],
    );
    const reached = results.flatMap(({ failure, broker, incarnation }) =>
      failure ? [] : { broker, incarnation },
    );
    return {
      ...(failing.length > 0 && { failing: failing.slice(0, MAX_LINKS) }),
      ...(reached.length > 0 && { reached: reached.slice(0, MAX_LINKS) }),
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const { timer } of this.#watched.values()) timer.clear();
    this.#watched.clear();
  }

  #begin(broker: string): void {
    if (!this.#watched.has(broker)) unawaited(this.#check(broker, this.#watch(broker)));
  }

  #watch(broker: string): Watched {
    return this.#watched.getOrInsertComputed(broker, () => {
      const timer = new ResettableTimer(this.#options.clock);
      return { timer, isSuspect: false, isRunning: false, isLogged: false, result: null };
    });
  }

  /** Forgets a broker unless there is a reason to check it again. Returns whether it did. */
  #dropIfDone(broker: string, watched: Watched): boolean {
    if (watched.isSuspect || this.#unheard.has(broker) || this.#asked.includes(broker)) return false;
    watched.timer.clear();
    return this.#watched.delete(broker);
  }

  async #check(broker: string, watched: Watched): Promise<void> {
    if (watched.isRunning || this.#isClosed) return;
    watched.timer.clear();
    watched.isRunning = true;
    const result = await this.#try(broker, watched);
    watched.isRunning = false;
    if (this.#watched.get(broker) !== watched) return;
    const isNews = result !== null && result.incarnation !== watched.result?.incarnation;
    watched.result = result;
    watched.isSuspect &&= result?.failure !== null && this.#followedLeaders().has(broker);
    if (result !== null) this.#log(broker, watched, result);
    if (this.#dropIfDone(broker, watched)) return;
    const ifPassed = this.#unheard.has(broker) ? 'unheard' : 'success';
    const pauseMs = AGAIN_AFTER_MS[result?.failure === null ? ifPassed : 'failure'];
    watched.timer.set(() => unawaited(this.#check(broker, watched)), pauseMs);
    if (isNews && this.#asked.includes(broker)) this.#options.onNews();
  }

  /** Makes one check. Returns `null` if there is nothing to check, as while the broker is down. */
  async #try(broker: string, watched: Watched): Promise<Result | null> {
    const { view, clock, prober } = this.#options;
    const row = view.brokers.get(broker);
    if (row === undefined || !isServing(row)) return null;
    const { incarnation } = row;
    const before = watched.result?.incarnation === incarnation ? watched.result.failure : null;
    const sinceMs = before?.sinceMs ?? clock.now();
    const probed = await prober.probe(row, before !== null);
    if (probed === null) return null;
    const { address, reason, isLogged = false } = probed;
    watched.isLogged ||= isLogged;
    return { incarnation, address, failure: reason === null ? null : { reason, sinceMs } };
  }

  /** Logs a lasting failure once, and its end. */
  #log(broker: string, watched: Watched, { address, failure }: Result): void {
    const { log, clock, prober } = this.#options;
    const lastingMs = Math.max(LINK_REPORTED_AFTER_MS, prober.graceMs ?? 0);
    if (failure === null) {
      if (watched.isLogged) log.info({ broker, address }, `can copy from ${broker} again`);
      watched.isLogged = false;
    } else if (!watched.isLogged && clock.now() - failure.sinceMs >= lastingMs) {
      log.warn({ broker, address, reason: failure.reason }, `cannot copy from ${broker}`);
      watched.isLogged = true;
    }
  }

  #followedLeaders(): Set<string> {
    const { view, self } = this.#options;
    const leaders = new Set<string>();
    for (const { leader, durable } of view.assignments.values())
      if (durable !== false && leader !== self) leaders.add(leader);
    return leaders;
  }
}
