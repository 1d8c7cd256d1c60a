import type { Change, StateView } from '../../state/index.ts';
import { Doubles } from './doubles.ts';
import { PendingRegistrations } from './pending-registrations.ts';
import { RefusedBrokers } from './refused-brokers.ts';

/** The brokers that are in the middle of registering or leaving, as far as this term knows. */
export class BrokersInTransition {
  readonly pending = new PendingRegistrations();
  readonly refused: RefusedBrokers;
  readonly doubles: Doubles;
  /**
   * The brokers that will leave once no assignment names them, each with the incarnation that asked to leave.
   */
  readonly leaving = new Map<string, number>();

  constructor(state: StateView, nowMs: () => number) {
    this.refused = new RefusedBrokers(state, nowMs);
    this.doubles = new Doubles(nowMs);
  }

  note(change: Change): void {
    if (change.kind === 'brokerRemoved') this.leaving.delete(change.id);
  }
}
