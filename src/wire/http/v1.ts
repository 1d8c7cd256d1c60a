import type { IncomingMessage, ServerResponse } from 'node:http';
import * as z from 'zod';
import type { Clock } from '../../platform/clock.ts';
import type { Authorization } from '../../access/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { parseStrictJson } from '../../platform/encoding/strict-json.ts';
import { readJsonBody, sendError, sendReply, sendWrongVerb, verbOf } from './respond.ts';
import type { Caller } from '../rpc/call.ts';
import { RPC_METHODS } from '../rpc/registry.ts';
import type { HttpVerb, RpcMethod } from '../rpc/method.ts';

interface V1Route {
  readonly verb: HttpVerb;
  /** The segments of the path. A name in braces, such as `{id}`, matches any one percent-encoded segment. */
  readonly segments: readonly string[];
  readonly method: RpcMethod;
  /** By parameter: the type in the schema, to which text from a path or query is converted. Set at first use. */
  types?: ReadonlyMap<string, string>;
}

const schemaProperties = z.object({
  properties: z
    .record(z.string(), z.object({ type: z.union([z.string(), z.array(z.string())]).optional() }))
    .default({}),
});

const ROUTES: readonly V1Route[] = RPC_METHODS.flatMap((method) =>
  method.http === null
    ? []
    : [{ verb: method.http.verb, segments: method.http.path.slice(1).split('/'), method }],
);

function paramTypes(method: RpcMethod): ReadonlyMap<string, string> {
  const schema = z.toJSONSchema(method.params, { io: 'input', unrepresentable: 'any' });
  const { properties } = schemaProperties.parse(schema);
  // A nullable parameter lists its own type first.
  return new Map(Object.entries(properties).map(([name, { type }]) => [name, [type].flat()[0] ?? 'string']));
}

/** Serves `/v1/…`. Each path and verb runs one method of the registry. `path` begins after `/v1`. */
export async function serveV1(
  request: IncomingMessage,
  response: ServerResponse,
  {
    path,
    query,
    caller,
    clock,
    authorization,
  }: { path: string; query: URLSearchParams; caller: Caller; clock: Clock; authorization: Authorization },
): Promise<void> {
  const segments = path.slice(1).split('/').map(decodeSegment);
  const matching = ROUTES.filter((route) => matches(route, segments));
  const route = matching.find(({ verb }) => verb === verbOf(request));
  if (route === undefined) {
    if (matching.length === 0) {
      sendError(response, caller, new EvenkeelError('not_found', `the path /v1${path} does not exist`));
    } else {
      sendWrongVerb(
        response,
        caller,
        matching.map(({ verb }) => verb),
      );
    }
    return;
  }
  const params = gatherParams(await readJsonBody(request, clock, authorization.quota), route, {
    segments,
    query,
  });
  await sendReply(
    response,
    await caller.call(route.method, params, { client: { authorization, subscriber: null } }),
    clock,
  );
}

function decodeSegment(segment: string): string | null {
  try {
    return decodeURIComponent(segment);
  } catch {
    return null;
  }
}

function matches({ segments }: V1Route, given: readonly (string | null)[]): boolean {
  return (
    segments.length === given.length &&
    segments.every((segment, i) => {
      const value = given[i] ?? null;
      return value !== null && value !== '' && (segment.startsWith('{') || segment === value);
    })
  );
}

function gatherParams(
  body: string,
  route: V1Route,
  { segments, query }: { segments: readonly (string | null)[]; query: URLSearchParams },
): Record<string, unknown> {
  const params = parseBody(body);
  const add = (name: string, text: string): void => {
    if (Object.hasOwn(params, name)) {
      throw new EvenkeelError(
        'invalid_argument',
        `"${name}" is given twice: give it once, in the path, the query or the body`,
      );
    }
    route.types ??= paramTypes(route.method);
    params[name] = convert(text, route.types.get(name));
  };
  route.segments.forEach((segment, i) => {
    if (segment.startsWith('{')) add(segment.slice(1, -1), segments[i] ?? '');
  });
  for (const [name, text] of query) add(name, text);
  return params;
}

function parseBody(text: string): Record<string, unknown> {
  const body = text.trim() === '' ? {} : parseStrictJson(text, 'the body');
  if (typeof body !== 'object' || body === null || Array.isArray(body)) {
    throw new EvenkeelError('invalid_argument', 'the body must be a JSON object');
  }
  return Object.assign(Object.create(null) as Record<string, unknown>, body);
}

/**
 * Converts text from a path or query to the parameter's type. Text that cannot be converted is returned as it
 * is, so that the schema check names the expected type.
 */
function convert(text: string, type: string | undefined): unknown {
  if (type === 'integer' || type === 'number') return /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : text;
  if (type === 'boolean' && (text === 'true' || text === 'false')) return text === 'true';
  return text;
}
