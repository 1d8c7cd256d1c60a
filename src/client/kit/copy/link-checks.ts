import { isServing } from '../../../../placement/model/broker/broker.ts';
import { EvenkeelError } from '../../../errors.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { Net } from '../../../platform/net/net.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { messageOf } from '../../../platform/thrown.ts';
import { unawaited } from '../../../platform/unawaited.ts';
import { LINK_REPORTED_AFTER_MS, MAX_LINKS, type LinksMessage } from '../../../protocol/index.ts';
import type { BrokerView } from '../../session/broker-view.ts';
import type { BrokerLog } from '../../replica/log.ts';
import { checkLink } from './check-link.ts';
import { COPY_ADDRESS, COPY_PATH } from './protocol.ts';

/** The pause between two checks of one broker, by the result of the first, ms. */
const AGAIN_AFTER_MS = { failure: 1_000, success: 5_000 };

interface LinkChecksOptions {
  readonly self: string;
  readonly clusterId: string;
  readonly clock: Clock;
  readonly log: BrokerLog;
  readonly view: BrokerView;
  readonly netTo: (broker: string) => Net;
  /** Returns this broker's incarnation, or `null` before it has one. */
  readonly incarnation: () => number | null;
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
 * as long as the nodes ask for that. After a connection for copying has failed, it checks that broker until a check
 * passes, or until it follows no durable shard there.
 */
export class LinkChecks {
  readonly #options: LinkChecksOptions;
  readonly #watched = new Map<string, Watched>();
  #asked: readonly string[] = [];
  #isClosed = false;

  constructor(options: LinkChecksOptions) {
    this.#options = options;
  }

  /** Called when a connection to a leader has been lost, or could not be opened. */
  suspect(broker: string): void {
    if (this.#watched.get(broker)?.isSuspect === true || !this.#followsDurableShardOf(broker)) return;
    const watched = this.#watch(broker);
    watched.isSuspect = true;
    unawaited(this.#check(broker, watched));
  }

  /** Takes the brokers that the answer to a heartbeat asks this one to check. */
  ask(brokers: readonly string[]): void {
    this.#asked = brokers;
    for (const broker of brokers)
      if (!this.#watched.has(broker)) unawaited(this.#check(broker, this.#watch(broker)));
    for (const [broker, watched] of this.#watched) this.#dropIfDone(broker, watched);
  }

  report(): LinksMessage {
    const nowMs = this.#options.clock.now();
    const results = [...this.#watched].flatMap(([broker, { result }]) =>
      result ? { broker, ...result } : [],
    );
    const failing = results.flatMap(({ failure, ...link }) =>
      failure ? { ...link, reason: failure.reason, forMs: Math.round(nowMs - failure.sinceMs) } : [],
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

  #watch(broker: string): Watched {
    let watched = this.#watched.get(broker);
    if (watched === undefined) {
      const timer = new ResettableTimer(this.#options.clock);
      watched = { timer, isSuspect: false, isRunning: false, isLogged: false, result: null };
      this.#watched.set(broker, watched);
    }
    return watched;
  }

  /** Forgets a broker unless there is a reason to check it again. Returns whether it did. */
  #dropIfDone(broker: string, watched: Watched): boolean {
    if (watched.isSuspect || this.#asked.includes(broker)) return false;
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
    watched.isSuspect &&= result?.failure !== null && this.#followsDurableShardOf(broker);
    if (result !== null) this.#log(broker, watched, result);
    if (this.#dropIfDone(broker, watched)) return;
    const pauseMs = AGAIN_AFTER_MS[result?.failure === null ? 'success' : 'failure'];
    watched.timer.set(() => unawaited(this.#check(broker, watched)), pauseMs);
    if (isNews && this.#asked.includes(broker)) this.#options.onNews();
  }

  /** Makes one check. Returns `null` if there is nothing to check, as while the broker is down. */
  async #try(broker: string, watched: Watched): Promise<Result | null> {
    const { view, clock, clusterId, self, netTo } = this.#options;
    const row = view.brokers.get(broker);
    const address = row?.addresses[COPY_ADDRESS];
    const own = this.#options.incarnation();
    if (row === undefined || address === undefined || own === null || !isServing(row)) return null;
    const { incarnation } = row;
    const before = watched.result?.incarnation === incarnation ? watched.result.failure : null;
    const sinceMs = before?.sinceMs ?? clock.now();
    const hello = { type: 'hello', clusterId, broker: self, incarnation: own, to: broker } as const;
    const reason = await checkLink({ net: netTo(broker), clock }, address, hello).catch((error: unknown) => {
      // The port has logged a failed handshake already.
      watched.isLogged ||= error instanceof EvenkeelError && 'handshake' in error.data;
      return messageOf(error).replace(`cannot connect to ${address}${COPY_PATH}: `, '');
    });
    return { incarnation, address, failure: reason === null ? null : { reason, sinceMs } };
  }

  /** Logs a lasting failure once, and its end. */
  #log(broker: string, watched: Watched, { address, failure }: Result): void {
    const { log, clock } = this.#options;
    if (failure === null) {
      if (watched.isLogged) log.info({ broker, address }, `can copy from ${broker} again`);
      watched.isLogged = false;
    } else if (!watched.isLogged && clock.now() - failure.sinceMs >= LINK_REPORTED_AFTER_MS) {
      log.warn({ broker, address, reason: failure.reason }, `cannot copy from ${broker}`);
      watched.isLogged = true;
    }
  }

  #followsDurableShardOf(broker: string): boolean {
    for (const { leader, durable } of this.#options.view.assignments.values())
      if (durable !== false && leader === broker) return true;
    return false;
  }
}
