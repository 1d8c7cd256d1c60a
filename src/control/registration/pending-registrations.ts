import { isDeepStrictEqual } from 'node:util';
import type { BrokerRegistration } from '../../../placement/model/index.ts';
import { storeOf } from '../../state/index.ts';

/** A registration whose entry may or may not be applied. */
export interface PendingRegistration {
  readonly broker: BrokerRegistration;
  /** The incarnation that the registration replaces, or 0 if there was none. */
  readonly before: number;
  /** Resolves once the registration's entry is applied or lost. */
  readonly resolved: Promise<void>;
}

/**
 * The registrations whose proposal has timed out. A broker's retry adopts the pending entry instead of
 * proposing another entry. Otherwise a slow quorum would get more entries the slower it becomes.
 */
export class PendingRegistrations {
  readonly #byBroker = new Map<string, PendingRegistration>();

  add(registration: PendingRegistration): void {
    this.#byBroker.set(registration.broker.id, registration);
  }

  /**
   * Removes and returns the pending registration that the given registration repeats. Only the store proves
   * that it is the same broker, because one process at a time locks a data directory. `starts` is ignored,
   * because the broker raises it for each attempt.
   *
   * @returns `null` if no registration is pending, or if the pending registration differs
   */
  take(broker: BrokerRegistration): PendingRegistration | null {
    const found = this.#byBroker.get(broker.id);
    this.#byBroker.delete(broker.id);
    if (found === undefined) return null;
    if (storeOf(found.broker, broker) !== 'same') return null;
    return isDeepStrictEqual({ ...found.broker, starts: null }, { ...broker, starts: null }) ? found : null;
  }
}
