import * as z from 'zod';
import type { Clock } from '../../platform/clock.ts';
import type { AccessConfig, Guard, Authorization } from '../../access/index.ts';
import { hasAtMostNodes } from '../../platform/encoding/json-in-slices.ts';
import { andMore, parseBounded } from '../../cluster-file/index.ts';
import { parseRequestId, quote, type Command, type Proposed, type RequestRef } from '../../command/index.ts';
import type { AnswerOf, ControlNode, LeaderServices, ParamsOf } from '../../node/index.ts';
import { EvenkeelError, type ParamProblem } from '../../errors.ts';
import type { OperatorRole } from '../../protocol/index.ts';
import type { Scope } from '../../access/index.ts';

/** The deadline of a call that gives none, ms. */
export const DEFAULT_DEADLINE_MS = 10_000;
/** The longest deadline that a call may give, ms. */
export const MAX_DEADLINE_MS = 60_000;

/** The most problems, and the most unknown keys, that one error message names. */
const MAX_ISSUES_SHOWN = 5;
/** The longest parameter path in an error message. The path may contain a caller's key of any length. */
const MAX_PARAM_CHARS = 256;

/**
 * Parameters with at most this many values cannot exceed any general limit on length or depth, so that check
 * is skipped for them.
 */
const MAX_SHORT_PARAMS_NODES = 32;

/** Where a `watch` sends its notifications: the WebSocket of its request. */
export interface Subscriber {
  /** Whether the client would rather ask another node than wait for this one to reach a Raft leader. */
  readonly followsNodes?: boolean;
  /** Sends one JSON-RPC notification. `params` is JSON text. */
  notify(method: string, params: string): void;
  /** Bytes that were sent and that the operating system has not taken yet. */
  bufferedBytes(): number;
  /** Returns the number of the next watch on this connection. Throws `unavailable` if it has closed. */
  nextWatchId(): number;
  /** The function that ends each open watch, by the watch's number. */
  readonly watches: Map<number, () => void>;
}

/** What a handler gets beside its parameters. */
export interface RpcContext {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly authorization: Authorization;
  readonly scope: Scope;
  readonly authMode: AccessConfig['mode'];
  /** The name of the caller; `null` without access control. */
  readonly principal: string | null;
  /** The caller as the history names it: the principal, or `anonymous`. */
  readonly by: string;
  readonly request: RequestRef | null;
  /** `null` if the surface cannot push notifications (HTTP). */
  readonly subscriber: Subscriber | null;
  mintToken(): ReturnType<Guard['mintToken']>;
  /** Resolves once this node has every write that was acknowledged before, unless the caller's credentials have lapsed by then. */
  catchUp(): Promise<void>;
  /** Returns the time until the call's deadline, ms; at least 1. */
  remainingMs(): number;
  /**
   * A handler awaits this before it builds a result from the whole state: only a few such results are in memory at once.
   * Rejects if earlier results fill the batch.
   */
  readonly admitLarge: () => Promise<void>;
  /** Proposes a command with the call's request and the rest of its deadline. */
  propose(command: Command): Promise<Proposed>;
  /** Calls a service of the Raft leader with the rest of the deadline. */
  askLeader<K extends keyof LeaderServices>(service: K, params: ParamsOf<K>): Promise<AnswerOf<K>>;
}

export type HttpVerb = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

/** `path` is a template under `/v1`, such as `/brokers/{id}/drain`. A name in braces is a parameter of the method. */
export interface HttpRoute {
  readonly verb: HttpVerb;
  readonly path: string;
}

/** What a handler returns. It gives `revision` if the result is not of this node's current state, as after a write. */
export type MethodResult = Readonly<Record<string, unknown>> & { readonly revision?: number };

/** One method of the registry. All three surfaces use it. */
export interface RpcMethod {
  readonly name: string;
  readonly kind: 'read' | 'write';
  /** The weakest role that may call it. */
  readonly role: OperatorRole;
  readonly summary: string;
  /** The schema of the parameters. It is strict, so an unknown key is an error. */
  readonly params: z.ZodObject;
  /** The result without `{revision, term, leaderId}`, which every result has. */
  readonly answer: z.ZodObject;
  /** The result is a fixed document in a standard format: it has no envelope, and needs no leader. */
  readonly isDocument: boolean;
  /** `null` if the method needs a connection to push on, and so has no plain HTTP form. */
  readonly http: HttpRoute | null;
  /**
   * Checks the parameters of a call, and fills in their defaults.
   * @throws EvenkeelError `invalid_argument`
   */
  parse(raw: unknown): Params;
  /** Runs the method with what `parse` returned. Fails with an EvenkeelError. */
  handle(context: RpcContext, params: Params): MethodResult | Promise<MethodResult>;
}

/** The checked parameters of a call: those of its method, and those that every method of its kind takes. */
export interface Params {
  readonly [name: string]: unknown;
  readonly deadlineMs: number;
  /** For reads. */
  readonly consistency?: 'local' | 'linearizable';
  /** For writes. */
  readonly requestId?: string;
}

const deadlineMs = z
  .int()
  .min(1)
  .max(MAX_DEADLINE_MS)
  .default(DEFAULT_DEADLINE_MS)
  .describe('how long the call may take from its arrival');
const READ_PARAMS = {
  deadlineMs,
  consistency: z
    .enum(['linearizable', 'local'])
    .default('linearizable')
    .describe('`linearizable` includes every acknowledged write; `local` reads this node at once'),
};
const requestId = z.string().check((context) => {
  try {
    parseRequestId(context.value);
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    context.issues.push({ code: 'custom', message: error.message, input: context.value });
  }
});
const WRITE_PARAMS = {
  deadlineMs,
  requestId: requestId
    .optional()
    .describe('`<session>:<n>`: the write takes effect once, however often it is sent'),
};

/** A method whose types are known: `AdminMethods` is made of them, and checks what clients send and read. */
export interface TypedMethod<
  N extends string,
  K extends RpcMethod['kind'],
  P extends z.ZodRawShape,
  A extends z.ZodRawShape,
> extends RpcMethod {
  readonly name: N;
  readonly kind: K;
  readonly params: z.ZodObject<P>;
  readonly answer: z.ZodObject<A>;
}

interface Definition<N extends string, P extends z.ZodRawShape, A extends z.ZodRawShape> {
  readonly role: OperatorRole;
  readonly name: N;
  readonly summary: string;
  readonly params: P;
  readonly answer: A;
  readonly isDocument?: true;
  readonly http: HttpRoute | null;
  handler(context: RpcContext, params: z.output<z.ZodObject<P>>): MethodResult | Promise<MethodResult>;
}

export function defineRead<const N extends string, P extends z.ZodRawShape, A extends z.ZodRawShape>(
  definition: Definition<N, P, A>,
): TypedMethod<N, 'read', P & typeof READ_PARAMS, A> {
  return define('read', READ_PARAMS, definition);
}

/** A write. What it proposes carries the call's `requestId`, so that a retry has one effect. */
export function defineWrite<const N extends string, P extends z.ZodRawShape, A extends z.ZodRawShape>(
  definition: Definition<N, P, A>,
): TypedMethod<N, 'write', P & typeof WRITE_PARAMS, A> {
  return define('write', WRITE_PARAMS, definition);
}

function define<
  N extends string,
  K extends RpcMethod['kind'],
  C extends z.ZodRawShape,
  P extends z.ZodRawShape,
  A extends z.ZodRawShape,
>(kind: K, common: C, definition: Definition<N, P, A>): TypedMethod<N, K, P & C, A> {
  // The schemas are built at their first use, because a starting node needs none of them.
  let params: z.ZodObject<P & C> | undefined;
  let compiled: z.ZodObject | undefined;
  let answer: z.ZodObject<A> | undefined;
  const paramsSchema = (): z.ZodObject<P & C> =>
    (params ??= z.strictObject({ ...definition.params, ...common }));
  return {
    name: definition.name,
    kind,
    role: definition.role,
    summary: definition.summary,
    get params() {
      return paramsSchema();
    },
    get answer() {
      return (answer ??= z.object(definition.answer));
    },
    isDocument: definition.isDocument ?? false,
    http: definition.http,
    // The schema has every key of `Params` and of `P`.
    parse: (raw) =>
      parseParams(definition.name, (compiled ??= z.compile(paramsSchema())), raw ?? {}) as Params,
    handle: (context, checked: object) => definition.handler(context, checked as z.output<z.ZodObject<P>>),
  };
}

function parseParams(method: string, schema: z.ZodObject, raw: unknown): Record<string, unknown> {
  // Short, valid parameters take the fast path. All others go through `parseBounded`, which limits the work
  // and puts the problems into words.
  const short = hasAtMostNodes(raw, MAX_SHORT_PARAMS_NODES) ? schema.safeParse(raw) : null;
  if (short?.success === true) return short.data;
  const result = parseBounded(schema, raw, method, (part, value) =>
    part.safeParse(value, { error: boundProblem, reportInput: true }),
  );
  if (result.success) return result.data;
  const { issues } = result.error;
  const known = Object.keys(schema.shape);
  const message = joinIssues(issues, '; ', (issue) => describeIssue(issue, known));
  const problems = issues.slice(0, MAX_ISSUES_SHOWN).flatMap(paramProblems).slice(0, MAX_ISSUES_SHOWN);
  throw new EvenkeelError('invalid_argument', `${method}: ${message}`, { problems });
}

function paramProblems(issue: z.core.$ZodIssue): ParamProblem[] {
  const paramAt = (...path: PropertyKey[]): string => path.map(String).join('.').slice(0, MAX_PARAM_CHARS);
  if (issue.code === 'unrecognized_keys') {
    return issue.keys
      .slice(0, MAX_ISSUES_SHOWN)
      .map((key) => ({ param: paramAt(...issue.path, key), message: 'is not a known parameter' }));
  }
  const problem = { param: paramAt(...issue.path), message: issue.message };
  const given = issue.input;
  if (typeof given !== 'number') return [problem];
  if (issue.code === 'too_big' && issue.inclusive) return [{ ...problem, given, max: Number(issue.maximum) }];
  if (issue.code === 'too_small' && issue.inclusive)
    return [{ ...problem, given, min: Number(issue.minimum) }];
  return [problem];
}

/** Words the bounds of numbers plainly. Other problems keep the message of their schema. */
function boundProblem(issue: z.core.$ZodRawIssue): string | undefined {
  if (typeof issue.input !== 'number' || issue['inclusive'] === false) return undefined;
  if (issue.code === 'too_big') return `must be at most ${issue.maximum}, not ${issue.input}`;
  return issue.code === 'too_small' ? `must be at least ${issue.minimum}, not ${issue.input}` : undefined;
}

/** Joins the first few texts and counts the rest. */
function joinIssues<T>(all: readonly T[], separator: string, text: (each: T) => string): string {
  const shown = all.slice(0, MAX_ISSUES_SHOWN).map(text);
  return [...shown, ...(all.length > shown.length ? [andMore(all.length, shown.length)] : [])].join(
    separator,
  );
}

function describeIssue(issue: z.core.$ZodIssue, known: readonly string[]): string {
  const where = issue.path.map(String).join('.');
  if (issue.code === 'unrecognized_keys') {
    const keys = joinIssues(issue.keys, ', ', (key) => quote(where === '' ? key : `${where}.${key}`));
    const takes = where === '' ? `; this method takes ${known.join(', ')}` : '';
    return `unknown parameter ${keys}${takes}`;
  }
  return where === '' ? `params: ${issue.message}` : `${quote(where)}: ${issue.message}`;
}
