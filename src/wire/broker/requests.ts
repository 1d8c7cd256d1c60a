import * as z from 'zod';
import { EvenkeelError } from '../../errors.ts';
import { checkLengths } from '../../platform/encoding/lengths.ts';
import type { BrokerRequestType, RequestFields } from '../../protocol/index.ts';
import { isMap } from '../../protocol/fields.ts';
import { REQUESTS } from '../../protocol/requests.ts';

/** One request, with every field checked. */
export type BrokerRequest = {
  [Type in BrokerRequestType]: { readonly type: Type } & RequestFields<Type>;
}[BrokerRequestType];

type Fields = Readonly<Record<string, unknown>>;

const MAX_PATH_CHARS = 200;
/**
 * Stops zod at the first problem, as its `validate` does. It would otherwise list every problem of every row, which
 * takes seconds for a megabyte of `{}`. zod sets `async` in a copy of these options, and V8 is slow to add a key to a copy.
 */
const FIRST_PROBLEM: z.core.ParseContextInternal<z.core.$ZodIssue> = { abortEarly: true, async: false };

/** Each schema is compiled at its first use. */
const compiled: Partial<Record<BrokerRequestType, z.ZodType<object>>> = {};

/** A frame without a valid id or type. The connection is closed with 4002. */
export class ProtocolFault extends Error {}

/** Returns the id, type and fields of a decoded frame. Throws `ProtocolFault`. */
export function readEnvelope(message: unknown): { id: number; type: string; fields: Fields } {
  if (!isMap(message)) throw new ProtocolFault('a request must be a map');
  const { id, type } = message;
  if (!Number.isSafeInteger(id) || typeof id !== 'number')
    throw new ProtocolFault('a request must have an integer id');
  if (typeof type !== 'string') throw new ProtocolFault('a request must have a type');
  return { id, type, fields: message };
}

/**
 * Reads the fields of a request and ignores unknown ones.
 *
 * @throws `invalid_argument`, naming the field, `limit_exceeded` or `unknown_method`.
 */
export function readRequest(type: string, fields: Fields): BrokerRequest {
  checkLengths(fields, 'the request');
  if (!isRequestType(type))
    throw new EvenkeelError(
      'unknown_method',
      `the request type ${JSON.stringify(type.slice(0, 80))} is not known to this node`,
    );
  const result = (compiled[type] ??= z.compile(REQUESTS[type])).safeParse(fields, FIRST_PROBLEM);
  if (result.success) return Object.assign(result.data, { type }) as BrokerRequest;
  const { path, message } = result.error.issues[0]!;
  const field = z.core.toDotPath(path).slice(0, MAX_PATH_CHARS);
  throw new EvenkeelError('invalid_argument', message.startsWith('must ') ? `${field} ${message}` : message);
}

function isRequestType(type: string): type is BrokerRequestType {
  return Object.hasOwn(REQUESTS, type);
}
