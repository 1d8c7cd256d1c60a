import { isDeepStrictEqual } from 'node:util';
import type { BrokerRegistration } from '../../../placement/model/index.ts';
import { storeOf } from '../../state/index.ts';

/** A registration whose entry may or may not be applied. */
export interface PendingRegistration {
  readonly broker: BrokerRegistration;
  /** The incarnation that it replaces; 0 if there was none. */
  readonly before: number;
  /** Resolves once its entry is applied or lost. */
  readonly resolved: Promise<void>;
}

/**
 * Registrations whose proposal timed out. A retry adopts the pending entry instead of proposing another: otherwise a
 * slow quorum would get more entries the slower it becomes.
 */
export class PendingRegistrations {
  readonly #byBroker = new Map<string, PendingRegistration>();

  add(registration: PendingRegistration): void {
    this.#byBroker.set(registration.broker.id, registration);
  }

  /**
   * Removes and returns the pending registration that this one repeats. Only the store proves that it is the same
   * broker, since one process at a time locks a data directory. `starts` is ignored: the broker counts each attempt.
   *
   * @returns `null` if there is none, or if the pending one differs
   */
  take(broker: BrokerRegistration): PendingRegistration | null {
    const found = this.#byBroker.get(broker.id);
    this.#byBroker.delete(broker.id);
    if (found === undefined) return null;
    if (storeOf(found.broker, broker) !== 'same') return null;
    return isDeepStrictEqual({ ...found.broker, starts: null }, { ...broker, starts: null }) ? found : null;
  }
}
