import type { Authorization } from '../../../access/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import type { Subscriber } from '../method.ts';

/** The most calls that this node runs at once, over all surfaces, apart from the two reserves. */
export const MAX_CALLS = 2_048;
/** The most calls that one WebSocket runs at once. */
export const MAX_CALLS_PER_CLIENT = 1_024;
/**
 * A reserve of further calls for clients that run fewer than `FEW_CALLS`, so that a flood does not shut them
 * out.
 */
export const RESERVE_FOR_QUIET = 256;
export const FEW_CALLS = 4;
/**
 * A second reserve, for the methods by which an operator learns what is wrong and moves the Raft leadership.
 */
export const RESERVE_FOR_HEALTH = 64;
const HEALTH_METHODS = /^(?:cluster|raft)\./;

/** One WebSocket, or one HTTP request. */
export interface Client {
  readonly authorization: Authorization;
  /** `null` if the surface cannot push notifications. */
  readonly subscriber: Subscriber | null;
  /** Called when one of its calls is refused as `overloaded`. */
  onOverload?(): void;
}

/** Shares the calls that a node runs at once among its clients. */
export class CallSlots {
  readonly #running = new WeakMap<Client, number>();
  #total = 0;

  /**
   * @returns the function that frees the slot
   * @throws EvenkeelError `overloaded`
   */
  take(client: Client, method: string): () => void {
    const own = this.#running.get(client) ?? 0;
    if (own >= MAX_CALLS_PER_CLIENT) {
      throw new EvenkeelError('overloaded', `this connection already runs ${own} calls; retry later`);
    }
    if (this.#total >= MAX_CALLS && this.#total >= MAX_CALLS + reserveFor(own, method)) {
      const message = `this node already runs ${this.#total} calls; retry later, or ask another node`;
      throw new EvenkeelError('overloaded', message);
    }
    const release = client.authorization.quota.take('calls');
    this.#count(client, 1);
    return () => {
      release();
      this.#count(client, -1);
    };
  }

  #count(client: Client, change: number): void {
    this.#total += change;
    this.#running.set(client, (this.#running.get(client) ?? 0) + change);
  }
}

function reserveFor(running: number, method: string): number {
  if (running >= FEW_CALLS) return 0;
  return RESERVE_FOR_QUIET + (HEALTH_METHODS.test(method) ? RESERVE_FOR_HEALTH : 0);
}
