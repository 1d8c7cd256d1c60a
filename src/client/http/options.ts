import type { Agent, IncomingMessage } from 'node:http';
import {
  DURATION,
  FLAG,
  FUNCTION,
  OBJECT,
  required,
  TEXT,
  wholeNumber,
  type Rules,
} from '../connecting/option-checks.ts';
import { RUN_RULES, type RunOptions, type ServedShard } from '../worker/options.ts';

export const DEFAULT_KEPT_BODY_BYTES = 1024 * 1024;

/** What `handleUpgrade` takes. */
export interface UpgradeOptions extends RunOptions {
  /** How long a request may wait for its work to begin, ms; by default 18,000, or more under longer leases. It does not limit the work or the answer. */
  readonly timeoutMs?: number | undefined;
  /** The request may take effect twice. It is then sent again if the owner fails before it answers. */
  readonly idempotent?: boolean | undefined;
  /** Makes the connections to other workers, for example with your own CA. By default they are kept alive. */
  readonly agent?: Agent | undefined;
}

/** What `handle` takes. */
export interface HandleOptions extends UpgradeOptions {
  /** What a framework has made of the body, if it has read it: bytes, text, parsed JSON or a flat form. `request.body` by default. */
  readonly body?: unknown;
  /** How much of a streamed body is kept for another attempt; 1 MiB by default. A refusal after more than that ends with 503. */
  readonly maxKeptBytes?: number | undefined;
}

/** A key with settings that replace those of `serve` for one request. */
export interface RequestRoute<Name extends string = string> extends Omit<HandleOptions, 'body'> {
  readonly key: string | null | undefined;
  readonly resource?: Name | undefined;
}

/** Where a request belongs. `null` and `undefined` mean that any worker may answer it, without a shard. */
export type RequestKey<Name extends string = string> = string | null | undefined | RequestRoute<Name>;

/** What `serve` takes. */
export interface ServeOptions<Name extends string = string> extends Omit<HandleOptions, 'body'> {
  readonly resource: Name;
  /**
   * Returns the key of a request or an upgrade, from its URL and headers. It must not read the body, and must give the same
   * result on every worker. If it throws, the caller gets 400.
   */
  readonly key: (
    request: IncomingMessage & { readonly url: string },
  ) => RequestKey<Name> | Promise<RequestKey<Name>>;
}

/** The shard of a request that `serve` has let through. */
export interface RequestShard<Name extends string = string, State = undefined> extends ServedShard<
  Name,
  State
> {
  /** What the option `key` has returned for the request. */
  readonly key: string;
}

export const UPGRADE_RULES: Rules<UpgradeOptions> = {
  ...RUN_RULES,
  timeoutMs: DURATION,
  idempotent: FLAG,
  agent: OBJECT,
};

export const HANDLE_RULES: Rules<HandleOptions> = {
  ...UPGRADE_RULES,
  body: { expected: 'a body', accepts: () => true },
  maxKeptBytes: wholeNumber(0),
};

export const ROUTE_RULES: Rules<RequestRoute> = {
  ...UPGRADE_RULES,
  maxKeptBytes: HANDLE_RULES.maxKeptBytes,
  resource: TEXT,
  key: { expected: 'a string or null', accepts: (value) => typeof value === 'string' || value === null },
};

export const SERVE_RULES: Rules<ServeOptions> = {
  ...ROUTE_RULES,
  resource: required(TEXT),
  key: required(FUNCTION),
};
