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

/** The rate limit on a principal's registrations, each of which rewrites every assignment of its broker. */
export const REGISTRATIONS = { perSecond: 0.5, burst: 10 };
/**
 * The most proposals that a rate-limited principal may have in the log at once. Another principal's write
 * waits behind no more than that.
 */
export const PROPOSAL_WINDOW = 16;

/** A client's connection, with the bytes that the client has not read yet. */
export interface ClientConnection {
  unreadBytes(): number;
  /** Ends the connection and frees those bytes at once. */
  drop(): void;
}

/** The limits on what one principal may use of one node. */
export interface Quota {
  /**
   * Counts a use against its limit until the returned function is called. Calling that function again does
   * nothing.
   * @throws EvenkeelError with the code of `QUOTAS` if the principal has reached the limit
   */
  take(what: Counted, amount?: number): () => void;
  /** The rate limit that every message of the principal passes, or `null` for none. */
  readonly throttle: Throttle | null;
  /** The limit on the principal's concurrent proposals, or `null` for none. */
  readonly proposals: Semaphore | null;
  /** @throws EvenkeelError `overloaded` if the principal registers too often */
  register(): void;
  /**
   * A gate that work on the whole state passes before it joins the node's queue, so that principals take
   * turns.
   */
  readonly turns: Semaphore;
  /** The principal's connections. Each connection adds and removes itself. */
  readonly readers: Set<ClientConnection>;
}

function releaseNothing(): void {}

/**
 * Returns a quota without limits, for callers that cannot be told apart. The limits of the node and of each
 * connection still apply.
 */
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

  /** Whether the quota is unused and fully paid, so that it can be forgotten. */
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
   * Drops the connections with the most unread bytes while the principal is over its limit. That is needed
   * because errors, short answers and pushes are never refused. One connection may exceed the limit, as
   * `take` allows.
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
