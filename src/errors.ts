/**
 * The closed list of errors, for all interfaces. A code never changes; its message may.
 *
 * - `retriable`: the same request may succeed later.
 * - `rpc`: the JSON-RPC error code.
 * - `http`: the HTTP status.
 * - `exit`: the exit code of the CLI.
 */
export const ERRORS = {
  invalid_argument: { retriable: false, rpc: -32602, http: 400, exit: 3 },
  usage: { retriable: false, rpc: -32090, http: 400, exit: 2 },
  unknown_method: { retriable: false, rpc: -32601, http: 404, exit: 2 },
  not_found: { retriable: false, rpc: -32001, http: 404, exit: 3 },
  already_exists: { retriable: false, rpc: -32002, http: 409, exit: 4 },
  conflict: { retriable: false, rpc: -32003, http: 409, exit: 4 },
  refused: { retriable: false, rpc: -32004, http: 409, exit: 4 },
  stale: { retriable: false, rpc: -32005, http: 409, exit: 4 },
  limit_exceeded: { retriable: false, rpc: -32006, http: 413, exit: 3 },
  unauthenticated: { retriable: false, rpc: -32007, http: 401, exit: 77 },
  permission_denied: { retriable: false, rpc: -32008, http: 403, exit: 77 },
  no_leader: { retriable: true, rpc: -32010, http: 503, exit: 5 },
  unavailable: { retriable: true, rpc: -32011, http: 503, exit: 5 },
  overloaded: { retriable: true, rpc: -32012, http: 429, exit: 5 },
  no_space: { retriable: true, rpc: -32037, http: 507, exit: 5 },
  deadline_exceeded: { retriable: true, rpc: -32013, http: 504, exit: 124 },
  outcome_unknown: { retriable: true, rpc: -32014, http: 504, exit: 124 },
  session_expired: { retriable: false, rpc: -32015, http: 409, exit: 4 },
  must_register: { retriable: false, rpc: -32020, http: 409, exit: 4 },
  stale_incarnation: { retriable: false, rpc: -32021, http: 409, exit: 4 },
  broker_connected: { retriable: false, rpc: -32022, http: 409, exit: 4 },
  wrong_cluster: { retriable: false, rpc: -32023, http: 409, exit: 4 },
  protocol_error: { retriable: false, rpc: -32024, http: 400, exit: 1 },
  not_member: { retriable: false, rpc: -32025, http: 409, exit: 4 },
  member_removed: { retriable: false, rpc: -32026, http: 409, exit: 4 },
  evicted: { retriable: false, rpc: -32027, http: 409, exit: 4 },
  too_few_in_sync: { retriable: true, rpc: -32028, http: 503, exit: 5 },
  upgrade_required: { retriable: false, rpc: -32029, http: 409, exit: 4 },
  directory_in_use: { retriable: false, rpc: -32030, http: 500, exit: 4 },
  wrong_directory: { retriable: false, rpc: -32031, http: 500, exit: 4 },
  old_directory: { retriable: false, rpc: -32038, http: 500, exit: 70 },
  newer_format: { retriable: false, rpc: -32039, http: 500, exit: 4 },
  corrupt: { retriable: false, rpc: -32032, http: 500, exit: 70 },
  disk_failed: { retriable: false, rpc: -32033, http: 500, exit: 70 },
  address_in_use: { retriable: false, rpc: -32034, http: 500, exit: 1 },
  insecure_listen: { retriable: false, rpc: -32035, http: 500, exit: 2 },
  unreachable: { retriable: true, rpc: -32036, http: 503, exit: 5 },
  internal: { retriable: false, rpc: -32603, http: 500, exit: 1 },
} as const satisfies Record<string, ErrorKind>;

interface ErrorKind {
  retriable: boolean;
  rpc: number;
  http: number;
  exit: number;
}

/** The `reason` of an `outcome_unknown` that is due to one node's link, so that the request should go to another node. */
export const BAD_LINK = 'bad_link';

export type ErrorCode = keyof typeof ERRORS;

/** Marks the errors of every copy of this library. A process has two copies if it loads both packages. */
const BRAND = Symbol.for('evenkeel.error');

/** An error for users. The message says what is wrong and what to do. */
export class EvenkeelError extends Error {
  readonly code: ErrorCode;
  /** Facts for programs, as the interface sends them (docs/reference/api.md lists them). */
  readonly data: Readonly<Record<string, unknown>>;

  constructor(code: ErrorCode, message: string, data: Readonly<Record<string, unknown>> = {}) {
    super(message);
    this.name = 'EvenkeelError';
    this.code = code;
    this.data = data;
  }

  get retriable(): boolean {
    return ERRORS[this.code].retriable;
  }

  // `instanceof` also recognises the errors of another copy. Subclasses inherit this test, and get the usual one.
  static {
    Object.defineProperty(this.prototype, BRAND, { value: true });
    Object.defineProperty(this, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        if (this !== EvenkeelError) return Function.prototype[Symbol.hasInstance].call(this, value);
        return typeof value === 'object' && value !== null && BRAND in value;
      },
    });
  }
}

/** Returns `newer_format` for data that a later release has written (docs/internals/formats.md). */
export function newerFormat(what: string, format: number, newest: number): EvenkeelError {
  const message = `${what} has format ${format}, which a newer release wrote; this one reads up to ${newest}. Use the newer release`;
  return new EvenkeelError('newer_format', message, { format, newest });
}

export const NAMED_THINGS = ['broker', 'member', 'stream', 'cache', 'shard', 'token'] as const;
export type NamedThing = (typeof NAMED_THINGS)[number];

/** An item of `data.problems`: a parameter that the schema of its method refuses. */
export interface ParamProblem {
  /** The path of the value, as in `shards` or `resources.2.name`. */
  readonly param: string;
  readonly message: string;
  /** For a number out of range: the number, and the bound that it breaks. */
  readonly given?: number;
  readonly min?: number;
  readonly max?: number;
}

/** The message of `not_found` for a name, the same on every path: `no broker named b22`. */
export function noneNamed(thing: NamedThing, name: string): string {
  return `no ${thing} named ${name}`;
}

/** Returns `not_found` for a name, with `thing` and `name` in its data. */
export function notFound(thing: NamedThing, name: string, hint?: string): EvenkeelError {
  const message = noneNamed(thing, name) + (hint === undefined ? '' : `; ${hint}`);
  return new EvenkeelError('not_found', message, { thing, name });
}

/** Returns `not_found` for the key of a resource, such as `cache:kv`. */
export function noResource(key: string): EvenkeelError {
  const kind = key.startsWith('cache:') ? 'cache' : 'stream';
  return notFound(kind, key.slice(kind.length + 1));
}
