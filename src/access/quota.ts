import type { Clock } from '../platform/clock.ts';
import { EvenkeelError } from '../errors.ts';
import { Semaphore } from '../platform/semaphore.ts';
import { RateLimiter } from './rate-limiter.ts';
import { Throttle } from './throttle.ts';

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
/** Proposals of a paced principal on their way through the log. Another principal's write waits behind no more. */
export const PROPOSAL_WINDOW = 16;

/** A connection to which the node has written. */
export interface ClientConnection {
  unreadBytes(): number;
  /** Ends the connection and frees those bytes at once. */
  drop(): void;
}

/** The share of one principal in one node. */
export interface Quota {
  /**
   * Counts something until the returned function is called, once or more often.
   * @throws EvenkeelError with the code of `QUOTAS` if the principal has reached the limit
   */
  take(what: Counted, amount?: number): () => void;
  /** Every message passes here. `null`: at any pace. */
  readonly throttle: Throttle | null;
  /** Every proposal passes here. `null`: any number at once. */
  readonly proposals: Semaphore | null;
  /** @throws EvenkeelError `overloaded` if the principal registers too often */
  register(): void;
  /** Work on the whole state passes here before it joins the node's queue, so that principals take turns. */
  readonly turns: Semaphore;
  /** Each adds and removes itself. */
  readonly readers: Set<ClientConnection>;
}

function releaseNothing(): void {}

/** For callers that cannot be told apart. The limits of the node and of each connection still apply. */
export function noQuota(): Quota {
  return {
    take: () => releaseNothing,
    readers: new Set(),
    throttle: null,
    proposals: null,
    register() {},
    turns: new Semaphore(Infinity),
  };
}

export class PrincipalQuota implements Quota {
  readonly turns = new Semaphore(1);
  readonly readers = new Set<ClientConnection>();
  readonly throttle: Throttle | null;
  readonly proposals: Semaphore | null;
  readonly #name: string;
  readonly #onLimit: (limit: string) => void;
  readonly #used: Record<Counted, number> = { connections: 0, calls: 0, watches: 0, unread: 0 };
  readonly #registrations: RateLimiter;

  constructor(name: string, options: { clock: Clock; perSecond: number; onLimit: (limit: string) => void }) {
    const { clock, perSecond } = options;
    this.#name = name;
    this.#onLimit = options.onLimit;
    this.throttle = perSecond === 0 ? null : new Throttle(clock, perSecond, () => options.onLimit('pace'));
    this.proposals = perSecond === 0 ? null : new Semaphore(PROPOSAL_WINDOW);
    this.#registrations = new RateLimiter(clock, REGISTRATIONS);
  }

  /** Whether it is like a new one, and so can be forgotten. */
  get isIdle(): boolean {
    const isPaid = this.throttle?.isIdle !== false && this.#registrations.isPaid;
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

  /**
   * Drops the connections with the most unread bytes while the principal is over its limit: errors, short answers and
   * pushes are never refused. One connection may be beyond the limit, as `take` allows.
   */
  dropSlowReaders(): void {
    if (this.readers.size < 2) return;
    const bySize = [...this.readers]
      .map((reader) => ({ reader, bytes: reader.unreadBytes() }))
      .sort((a, b) => a.bytes - b.bytes);
    let total = 0;
    for (const { reader, bytes } of bySize) {
      if (total >= QUOTAS.unread.limit) {
        this.#onLimit('unread');
        reader.drop();
      }
      total += bytes;
    }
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
