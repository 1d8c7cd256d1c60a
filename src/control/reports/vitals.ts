import type { Reports } from '../../../placement/model/index.ts';
import type { BrokerVitals, HeartbeatParams } from '../../node/index.ts';
import type { BrokerRow } from '../../state/index.ts';

/** What each broker has last said about the things that it can run out of: disk space, and the life of its certificate. */
export class Vitals {
  readonly #reported = new Map<string, BrokerVitals & { readonly incarnation: number }>();

  note({ broker, incarnation, freeBytes, diskSpace, certificate }: HeartbeatParams): void {
    // Store nothing for a broker that reports no figure. Workers never report any, and a fleet has thousands
    // of workers.
    if ((freeBytes ?? diskSpace ?? certificate) === undefined) return this.forget(broker);
    this.#reported.set(broker, {
      broker,
      incarnation,
      ...(freeBytes !== undefined && { freeBytes }),
      ...(diskSpace !== undefined && { diskSpace }),
      ...(certificate !== undefined && { certificate }),
    });
  }

  forget(broker: string): void {
    this.#reported.delete(broker);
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
