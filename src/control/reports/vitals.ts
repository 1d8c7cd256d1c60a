import type { Reports } from '../../../placement/model/index.ts';
import type { BrokerVitals, HeartbeatParams } from '../../node/index.ts';
import type { BrokerRow } from '../../state/index.ts';

/** A broker's check counts as awaited for this long after `can-stop` has last refused because of it, ms. */
const AWAITED_MS = 10_000;

/** What each broker has last said about its disk space, its checks and its certificate. */
export class Vitals {
  readonly #reported = new Map<string, BrokerVitals & { readonly incarnation: number }>();
  readonly #awaitedUntilMs = new Map<string, number>();

  note({
    broker,
    incarnation,
    freeBytes,
    diskSpace,
    checking,
    certificate,
    storeCheck,
    alarms,
  }: HeartbeatParams): void {
    const checkError = storeCheck?.error;
    // Store nothing for a broker that reports no figure. Sound workers report none, and a fleet has thousands
    // of workers.
    if ((freeBytes ?? diskSpace ?? checking ?? certificate ?? checkError ?? alarms) === undefined)
      return this.forget(broker);
    this.#reported.set(broker, {
      broker,
      incarnation,
      ...(freeBytes !== undefined && { freeBytes }),
      ...(diskSpace !== undefined && { diskSpace }),
      ...(checkError !== undefined && { checkError }),
      ...(alarms && { alarms }),
      ...(checking && { checking }),
      ...(certificate !== undefined && { certificate }),
    });
  }

  forget(broker: string): void {
    this.#reported.delete(broker);
    this.#awaitedUntilMs.delete(broker);
  }

  /** Notes that an operator waits for the checks of these brokers. Their heartbeats then tell them to hurry. */
  awaitChecks(brokers: readonly string[], nowMs: number): void {
    for (const broker of brokers)
      if (this.#reported.has(broker)) this.#awaitedUntilMs.set(broker, nowMs + AWAITED_MS);
  }

  isCheckAwaited(broker: string, nowMs: number): boolean {
    return nowMs < (this.#awaitedUntilMs.get(broker) ?? 0);
  }

  forPlanner(brokers: ReadonlyMap<string, BrokerRow>): Pick<Reports, 'fullDisks'> {
    const full = this.list(brokers).filter(({ diskSpace }) => diskSpace === 'full');
    return full.length === 0 ? {} : { fullDisks: new Set(full.map(({ broker }) => broker)) };
  }

  /**
   * Returns the reports of the brokers' current processes. The report of a broker that is down is included,
   * because it may show the cause.
   */
  list(brokers: ReadonlyMap<string, BrokerRow>): BrokerVitals[] {
    return [...this.#reported.values()].flatMap(({ incarnation, ...vitals }) => {
      const row = brokers.get(vitals.broker);
      return row?.incarnation === incarnation && row.lifecycle !== 'left' ? vitals : [];
    });
  }
}
