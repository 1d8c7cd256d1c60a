import { quote } from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { withoutSecrets } from '../../platform/text/secrets.ts';
import { parseStrictJson } from '../../platform/encoding/strict-json.ts';
import { messageOf } from '../../platform/thrown.ts';
import { joined, MAX_BATCH_BYTES, textOf, wrapped, type Reply } from './limits/answer-memory.ts';
import type { Caller, WireError } from './call.ts';
import { writtenIds } from './ids.ts';
import { findMethod } from './registry.ts';
import type { Client } from './limits/call-slots.ts';

/** The most requests in one batch. A longer one is refused as a whole. */
export const MAX_BATCH = 100;
/** The longest request id. It is limited because every response repeats its request's id. */
const MAX_ID_CHARS = 256;

/** Error codes of the protocol itself (JSON-RPC 2.0, section 5.1). */
const PARSE_ERROR = -32700;
const INVALID_REQUEST = -32600;
const INVALID_PARAMS = -32602;

/** The id of a request, as JSON text. */
type Id = string;
const NO_ID: Id = 'null';

/**
 * Runs one JSON-RPC 2.0 message: a request, a notification or a batch of them.
 *
 * @returns the text to send, or `null` if there is none (only notifications).
 */
export function answerJsonRpc(text: string, caller: Caller, client: Client): Promise<Reply | null> {
  let message: unknown;
  try {
    message = parseStrictJson(text, 'the message');
  } catch (error) {
    const what = messageOf(error);
    return Promise.resolve(new Answering(caller, client, null).fault(NO_ID, PARSE_ERROR, what));
  }
  if (Array.isArray(message)) return answerBatch(text, message, caller, client);
  const written = mayBeRounded(message) ? writtenIds(text, false).get(0) : undefined;
  return new Answering(caller, client, null).one(message, written);
}

async function answerBatch(
  text: string,
  message: readonly unknown[],
  caller: Caller,
  client: Client,
): Promise<Reply | null> {
  const answering = new Answering(caller, client, MAX_BATCH_BYTES);
  if (message.length === 0) return answering.fault(NO_ID, INVALID_REQUEST, 'the batch is empty');
  if (message.length > MAX_BATCH) {
    const text = `the batch has ${message.length} requests; the limit is ${MAX_BATCH}`;
    const error = new EvenkeelError('limit_exceeded', text);
    return answering.refusal(NO_ID, error);
  }
  client.authorization.quota.throttle?.charge(message.length - 1);
  const written = message.some(mayBeRounded) ? writtenIds(text, true) : null;
  const replies = await Promise.all(message.map((one: unknown, i) => answering.one(one, written?.get(i))));
  const responses = replies.filter((reply) => reply !== null);
  return responses.length === 0 ? null : joined('[', responses, ',', ']');
}

/** Makes the responses to one message. */
class Answering {
  readonly #caller: Caller;
  readonly #client: Client;
  /** How many bytes are left for the batch; `null` if the message is a single request. */
  #left: number | null;

  constructor(caller: Caller, client: Client, maxBytes: number | null) {
    this.#caller = caller;
    this.#client = client;
    this.#left = maxBytes;
  }

  /** Runs one request of a message. `writtenId` is a numeric id exactly as the client wrote it. */
  async one(message: unknown, writtenId?: string): Promise<Reply | null> {
    if (typeof message !== 'object' || message === null || Array.isArray(message)) {
      return this.fault(NO_ID, INVALID_REQUEST, 'a request must be an object');
    }
    const { jsonrpc, id, method, params } = message as Record<string, unknown>;
    const isValidId = id === undefined || isId(writtenId ?? id);
    const known = isValidId ? (writtenId ?? JSON.stringify(id ?? null)) : NO_ID;
    if (jsonrpc !== '2.0') return this.fault(known, INVALID_REQUEST, '"jsonrpc" must be "2.0"');
    if (!isValidId) {
      return this.fault(
        NO_ID,
        INVALID_REQUEST,
        `"id" must be a string, a number or null, of at most ${MAX_ID_CHARS} characters`,
      );
    }
    if (typeof method !== 'string') return this.fault(known, INVALID_REQUEST, '"method" must be a string');
    // An empty list and `null` count as no parameters. OpenRPC tools send the first, and clients in Go and
    // Rust the second.
    const isEmpty = params === null || (Array.isArray(params) && params.length === 0);
    let reply: Reply;
    if (params !== undefined && !isEmpty && (typeof params !== 'object' || Array.isArray(params))) {
      reply = this.fault(known, INVALID_PARAMS, '"params" must be an object with a key for each parameter');
    } else {
      try {
        reply = this.#success(known, await this.#call(method, isEmpty ? {} : params));
      } catch (error) {
        if (!(error instanceof EvenkeelError)) throw error;
        reply = this.refusal(known, error);
      }
    }
    if (id !== undefined) return reply;
    reply.release();
    return null;
  }

  #call(name: string, params: unknown): Promise<Reply> {
    const method = findMethod(name);
    if (method === undefined)
      throw new EvenkeelError('unknown_method', `the method ${quote(name)} does not exist`);
    const client = this.#client;
    return this.#caller.call(
      method,
      params,
      this.#left === null ? { client } : { client, maxBytes: () => this.#left ?? 0 },
    );
  }

  #success(id: Id, result: Reply): Reply {
    if (this.#left !== null) this.#left -= result.bytes;
    return wrapped(`{"jsonrpc":"2.0","id":${id},"result":`, result, '}');
  }

  refusal(id: Id, error: EvenkeelError): Reply {
    return this.#failure(id, this.#caller.describe(error));
  }

  fault(id: Id, code: number, message: string): Reply {
    const data = { code: 'invalid_argument', retriable: false } as const;
    return this.#failure(id, { code, message: `JSON-RPC: ${withoutSecrets(message)}`, data });
  }

  #failure(id: Id, error: WireError): Reply {
    return wrapped(`{"jsonrpc":"2.0","id":${id},"error":`, this.#caller.answers.keep(textOf(error)), '}');
  }
}

function isId(value: unknown): boolean {
  return (
    value === null || (typeof value === 'string' && value.length <= MAX_ID_CHARS) || Number.isFinite(value)
  );
}

function mayBeRounded(request: unknown): boolean {
  const id = (request as { id?: unknown } | null)?.id;
  return Number.isFinite(id) && !Number.isSafeInteger(id);
}
