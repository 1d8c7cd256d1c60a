import type { Clock } from '../../raft/index.ts';
import { EvenkeelError } from '../errors.ts';
import { Semaphore } from '../platform/semaphore.ts';
import { Pace } from './pace.ts';

/** What one principal may have at once on one node, and the error beyond it. */
export const QUOTAS = {
  connections: { limit: 512, code: 'overloaded', what: 'open WebSockets and HTTP requests' },
  calls: { limit: 512, code: 'overloaded', what: 'requests without a response' },
  watches: { limit: 256, code: 'limit_exceeded', what: 'watches' },
  unread: { limit: 128 * 1024 * 1024, code: 'overloaded', what: 'bytes of long answers unread' },
} as const;
type Counted = keyof typeof QUOTAS;

/** A new incarnation rewrites every assignment of its broker. */
export const REGISTRATIONS = { perSecond: 0.5, burst: 10 };
/** Requests that pass without a wait after a quiet time. */
export const REQUEST_BURST = 250;
/** For the pace, this many bytes count as one more request. */
export const BYTES_PER_REQUEST = 4_096;

/** The share of one principal in one node. */
export interface Quota {
  /**
   * Counts something until the returned function is called, once or more often.
   * @throws EvenkeelError with the code of `QUOTAS` if the principal has reached the limit
   */
  take(what: Counted, amount?: number): () => void;
  /** Charges the pace for a message. Returns how long it has to wait, ms. */
  reserve(bytes: number): number;
  /** Charges the pace for work that is worth further requests. Later messages wait for it. */
  charge(requests: number): void;
  /** @throws EvenkeelError `overloaded` if the principal registers too often */
  register(): void;
  /** Work on the whole state passes here before it joins the node's queue, so that principals take turns. */
  readonly turns: Semaphore;
}

/** For callers that cannot be told apart. The limits of the node and of each connection still apply. */
export function noQuota(): Quota {
  return {
    take: () => () => {},
    reserve: () => 0,
    charge() {},
    register() {},
    turns: new Semaphore(Infinity),
  };
}

export class PrincipalQuota implements Quota {
  readonly turns = new Semaphore(1);
  readonly #name: string;
  readonly #onLimit: (limit: string) => void;
  readonly #used: Record<Counted, number> = { connections: 0, calls: 0, watches: 0, unread: 0 };
  readonly #requests: Pace;
  readonly #registrations: Pace;

  constructor(name: string, options: { clock: Clock; perSecond: number; onLimit: (limit: string) => void }) {
    const { clock, perSecond } = options;
    this.#name = name;
    this.#onLimit = options.onLimit;
    this.#requests = new Pace(clock, {
      perSecond: perSecond === 0 ? Infinity : perSecond,
      burst: REQUEST_BURST,
    });
    this.#registrations = new Pace(clock, REGISTRATIONS);
  }

  /** Whether it is like a new one, and so can be forgotten. */
  get isIdle(): boolean {
    const isPaid = this.#requests.isPaid && this.#registrations.isPaid;
    return isPaid && Object.values(this.#used).every((used) => used === 0);
  }

  take(counted: Counted, amount = 1): () => void {
    const { limit, code, what } = QUOTAS[counted];
    if (this.#used[counted] >= limit) {
      this.#onLimit(counted);
      const message = `${this.#name} already has ${limit} ${what} on this node: end some, or ask another node`;
      throw new EvenkeelError(code, message, { limit: counted });
    }
    let taken = amount;
    this.#used[counted] += taken;
    return () => {
      this.#used[counted] -= taken;
      taken = 0;
    };
  }

  reserve(bytes: number): number {
    const { waitMs } = this.#requests;
    this.charge(1 + Math.floor(bytes / BYTES_PER_REQUEST));
    if (waitMs > 0) this.#onLimit('pace');
    return waitMs;
  }

  charge(requests: number): void {
    this.#requests.charge(requests);
  }

  register(): void {
    const waitMs = Math.ceil(this.#registrations.waitMs);
    if (waitMs > 0) {
      this.#onLimit('registrations');
      const message = `${this.#name} registers too often; retry in ${waitMs} ms`;
      throw new EvenkeelError('overloaded', message, { limit: 'registrations' });
    }
    this.#registrations.charge(1);
  }
}
