import { EvenkeelError } from '../../errors.ts';
import { createSystemRandom, type Random } from '../../platform/random.ts';
import { within } from '../../platform/waits.ts';
import { MAX_WATCHED_RESOURCES } from '../../protocol/index.ts';
import {
  CONNECTION_RULES,
  resolveConnecting,
  type ConnectionOptions,
} from '../connecting/connection-options.ts';
import { parseResource } from '../keys.ts';
import {
  checkOptions,
  DURATION,
  FLAG,
  FUNCTION,
  OBJECT,
  TEXT,
  type Rules,
} from '../connecting/option-checks.ts';
import { RouteWatch } from './route-watch.ts';
import type { Target } from './routes.ts';
import { Sending, type Attempt, type SendOptions } from './send.ts';

const DEFAULT_CONNECT_MS = 10_000;

/** The options of `connectRouter`. */
export interface RouterOptions extends ConnectionOptions {
  /**
   * The resources to load and watch from the start. Without it the router loads all once, and watches each from its first
   * use: until then its routes may be out of date.
   */
  readonly resources?: readonly string[] | undefined;
  /**
   * Whether each target also has `copyAddress` and `followers`. The router then loads a whole row for each shard, so name
   * its `resources` in a large cluster.
   */
  readonly copies?: boolean | undefined;
  /** How long connecting may take, ms; 10,000 by default. */
  readonly timeoutMs?: number | undefined;
  /**
   * Called once if the cluster refuses the router or is unreachable. By default, the error is written to
   * standard error.
   */
  readonly onError?: ((error: EvenkeelError) => void) | undefined;
  /** Replaces the system's randomness. */
  readonly random?: Random | undefined;
}

/** Finds the worker or broker that serves a key. `connectRouter` returns it. */
export interface Router {
  /**
   * Returns where a key is served, from the local view and without I/O. The answer is a hint: the target itself knows
   * whether it owns the shard.
   *
   * @param resource `jobs`, or with its kind, `cache:sessions`.
   * @returns `null` while nobody serves the shard, as during a hand-over, and if the resource is not known.
   */
  route(resource: string, key: string): Target | null;
  /**
   * Calls `attempt` with the target of a key, and returns its result. It tries again, at the newest target, if that one
   * does not own the shard: `attempt` returns or throws an HTTP response whose `status` or `statusCode` is 421, throws an
   * error with the `code` `unavailable`, or cannot connect. Any other error ends the call.
   *
   * @throws {EvenkeelError} `not_found` if the resource does not exist; `deadline_exceeded` after `timeoutMs`, with
   *   `data.outcome === 'unknown'` if the request may have taken effect.
   * @example
   * const response = await router.send('jobs', key, ({ address }, signal) => fetch(`${address}/${key}`, { signal }));
   */
  send<T>(resource: string, key: string, attempt: Attempt<T>, options?: SendOptions): Promise<T>;
  /** Disconnects. Attempts under way finish, but none is repeated. */
  close(): void;
}

const RULES: Rules<RouterOptions> = {
  resources: {
    expected: 'a list of names',
    accepts: (value) => Array.isArray(value) && value.every(TEXT.accepts),
  },
  copies: FLAG,
  timeoutMs: DURATION,
  onError: FUNCTION,
  random: OBJECT,
  ...CONNECTION_RULES,
};
const SEND_RULES: Rules<SendOptions> = { timeoutMs: DURATION, idempotent: FLAG, signal: OBJECT };

/**
 * Connects a router, which needs only the role `view`. It keeps answering while the cluster is out of reach.
 *
 * @throws {EvenkeelError} `invalid_argument` for a wrong option; `unreachable` after `timeoutMs`; or the cluster's refusal.
 * @example
 * const router = await connectRouter();
 * console.log(router.route('jobs', 'customer-42')?.address);
 */
export async function connectRouter(options: RouterOptions = {}): Promise<Router> {
  checkOptions('connectRouter', options, RULES);
  const connecting = resolveConnecting(options);
  const { clock, endpoints } = connecting;
  const { resources = [], timeoutMs = DEFAULT_CONNECT_MS, onError = print } = options;
  const listeners = new Set<() => void>();
  const notify = (): void => listeners.forEach((listener) => listener());
  const keys = new ResourceKeys();
  const failures: EvenkeelError[] = [];
  let isClosed = false;
  const watch = new RouteWatch({
    ...connecting,
    random: options.random ?? createSystemRandom(),
    resources: resources.map((resource) => keys.add(resource)),
    copies: options.copies,
    onChange: notify,
    onError(error, times) {
      failures[0] = error;
      // Once the routes are loaded, the error is reported only after every node has failed.
      if (!watch.isLoaded) notify();
      else if (times === endpoints.length + 1) queueMicrotask(() => onError(error));
    },
  });
  const close = (): void => {
    isClosed = true;
    watch.close();
    notify();
  };
  const loaded = new Promise<void>((resolve, reject) => {
    listeners.add(() => {
      const [failure] = failures;
      if (watch.isLoaded) resolve();
      else if (failure?.retriable === false) reject(failure);
    });
  });
  try {
    await within(clock, timeoutMs, loaded, () => Promise.reject(notConnected(timeoutMs, failures[0])));
  } catch (error) {
    close();
    throw error;
  }
  listeners.clear();
  const use = (resource: string): string => keys.get(resource) ?? watch.want(keys.add(resource));
  const host = { clock, watch, listeners, isClosed: () => isClosed };
  return {
    route: (resource, key) => watch.routes.find(use(resource), key),
    async send(resource, key, attempt, how = {}) {
      checkOptions('send', how, SEND_RULES);
      return new Sending(host, use(resource), key, how).run(attempt);
    },
    close,
  };
}

/** Caches the key of each resource under the name that the caller uses, so that a lookup builds no string. */
class ResourceKeys {
  readonly #keys = new Map<string, string>();

  get(resource: string): string | undefined {
    return this.#keys.get(resource);
  }

  add(resource: string): string {
    if (this.#keys.size >= MAX_WATCHED_RESOURCES)
      throw new EvenkeelError(
        'limit_exceeded',
        `a router watches at most ${MAX_WATCHED_RESOURCES} resources`,
      );
    const { key } = parseResource(resource);
    this.#keys.set(resource, key);
    return key;
  }
}

function notConnected(timeoutMs: number, last: EvenkeelError | undefined): EvenkeelError {
  const { code = 'unreachable', message = 'no node has sent the routes', data } = last ?? {};
  return new EvenkeelError(code, `the router could not connect within ${timeoutMs} ms: ${message}`, data);
}

function print({ message }: EvenkeelError): void {
  process.stderr.write(`evenkeel: the router keeps its last routes, and tries again: ${message}\n`);
}
