import type { Change, StateView } from '../../state/index.ts';
import { PendingRegistrations } from './pending-registrations.ts';
import { RefusedBrokers } from './refused-brokers.ts';

/** The brokers that are on their way in or out, as one term knows them. */
export class Registrations {
  readonly pending = new PendingRegistrations();
  readonly refused: RefusedBrokers;
  /** Brokers that leave once no assignment names them, with the incarnation that asked to leave. */
  readonly leaving = new Map<string, number>();

  constructor(state: StateView, nowMs: () => number) {
    this.refused = new RefusedBrokers(state, nowMs);
  }

  note(change: Change): void {
    if (change.kind === 'brokerRemoved') this.leaving.delete(change.id);
  }
}
