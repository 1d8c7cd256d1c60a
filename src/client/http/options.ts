import type { Agent } from 'node:http';
import { DURATION, FLAG, OBJECT, wholeNumber, type Rules } from '../connecting/option-checks.ts';
import { RUN_RULES, type RunOptions } from '../worker/options.ts';

export const DEFAULT_WAIT_MS = 15_000;
export const DEFAULT_KEPT_BODY_BYTES = 1024 * 1024;

/** What `handleUpgrade` takes. */
export interface UpgradeOptions extends RunOptions {
  /** How long a request may wait for its work to begin, ms; 15,000 by default. It does not limit the work or the answer. */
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
