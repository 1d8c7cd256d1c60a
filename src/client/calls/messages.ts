// What a call and its reply consist of. A local call takes the same form as a remote one, so that the two behave alike.
import { EvenkeelError, type ErrorCode } from '../../errors.ts';
import { fieldOf, textOf } from '../../platform/thrown.ts';
import type { Owner } from '../owner.ts';
import type { Ticket } from '../worker/tickets.ts';
import type { TraceHeaders } from './traces.ts';
import { encodeValue, withoutBadFields } from './values.ts';

/** The longest message, code or stack of an error that a caller gets, in characters. */
const MAX_ERROR_TEXT = 8_192;

const NOT_BEGUN = {
  late: "the call has waited in vain for its shard's onActivate, for its key's turn, or behind other calls",
  queue_full: 'the queue of this key is full (maxQueued)',
};

export interface Call {
  /** The key of the resource. */
  readonly resource: string;
  readonly key: string;
  readonly json: string;
  readonly ordered?: boolean | undefined;
  readonly maxQueued?: number | undefined;
  readonly ticket?: Ticket | undefined;
  readonly trace?: TraceHeaders | undefined;
}

/** Asks a worker whether it stops, and has work that may still make calls. It names no resource, so a release without it refuses it. */
export const MAY_CALL: Call = { resource: '', key: '', json: '' };

/**
 * An owner's reply, with the answer or the error as JSON. An `error` is final. After `elsewhere`, the key has or will get
 * another owner, and the error says whether the handler may have begun.
 */
export type Reply = readonly [kind: (typeof REPLY_KINDS)[number], json: string];

const REPLY_KINDS = ['answer', 'error', 'elsewhere'] as const;

export type SentCall = readonly [id: number, waitMs: number, call: Call];
export type SentReply = readonly [id: number, ...reply: Reply];

/** One WebSocket message: the sender's last ticket number, and what it has gathered in a turn of its event loop. */
export type Frame = readonly [lastTicket: number, calls: readonly SentCall[], replies: readonly SentReply[]];

interface SentError {
  readonly name: string;
  readonly message: string;
  readonly stack?: string | undefined;
  readonly code?: string | number | undefined;
  readonly data?: Record<string, unknown> | undefined;
}

export function encodeError(thrown: unknown): string {
  const textAt = (name: string): string | undefined => {
    const text = fieldOf(thrown, name);
    return typeof text === 'string' ? text.slice(0, MAX_ERROR_TEXT) : undefined;
  };
  const code = fieldOf(thrown, 'code');
  const error: SentError = {
    name: textAt('name') ?? 'Error',
    message: textAt('message') ?? (typeof thrown === 'object' ? 'the handler has failed' : textOf(thrown)),
    stack: textAt('stack'),
    code: typeof code === 'number' ? code : textAt('code'),
  };
  try {
    return encodeValue({ ...error, data: withoutBadFields(fieldOf(thrown, 'data')) }, 'the error');
  } catch {
    // The caller needs the code more than data that is too large, or cannot be read.
    return JSON.stringify(error);
  }
}

export function decodeError(json: string): Error {
  const { name, message, ...fields } = JSON.parse(json) as SentError;
  return name === 'EvenkeelError'
    ? Object.assign(new EvenkeelError(fields.code as ErrorCode, message), fields)
    : Object.assign(new Error(message), { name }, fields);
}

/** Returns `null` for a text that is not a valid frame. */
export function parseFrame(text: string): Frame | null {
  try {
    const frame = JSON.parse(text) as Frame;
    const [lastTicket, calls, replies] = frame;
    return Number.isSafeInteger(lastTicket) && calls.every(isCall) && replies.every(isReply) ? frame : null;
  } catch {
    return null;
  }
}

function isCall([id, waitMs, { resource, key, json, ordered, maxQueued, ticket }]: SentCall): boolean {
  const numbers = [
    id,
    waitMs,
    maxQueued ?? 0,
    ...(ticket === undefined ? [] : [ticket.number, ticket.depth]),
  ];
  return (
    numbers.every(Number.isSafeInteger) &&
    [resource, key, json].every((text) => typeof text === 'string') &&
    typeof (ordered ?? false) === 'boolean'
  );
}

function isReply([id, kind, json]: SentReply): boolean {
  return Number.isSafeInteger(id) && REPLY_KINDS.includes(kind) && typeof json === 'string';
}

/** Returns the reply that lets the sender try again, perhaps at another owner. */
export function refusal(message: string, owner: Owner | null = null): Reply {
  const data = { reason: 'not_owner', ...(owner && { owner }) };
  return ['elsewhere', encodeError({ name: 'EvenkeelError', code: 'unavailable', message, data })];
}

export function notBegun(reason: keyof typeof NOT_BEGUN): EvenkeelError {
  return new EvenkeelError('unavailable', NOT_BEGUN[reason], { reason });
}

export function errorReply(thrown: unknown): Reply {
  return ['error', encodeError(thrown)];
}

/** Whether an error tells its caller that no handler has begun. */
export function deniesBeginning(error: unknown): boolean {
  return (
    fieldOf(error, 'code') === 'unavailable' || fieldOf(fieldOf(error, 'data'), 'reason') === 'no_handler'
  );
}

export function noHandler(worker: string, resource: string): EvenkeelError {
  const message = `worker ${worker} owns this key, but has no onCall for ${resource}: deploy the handler before the code that calls it`;
  return new EvenkeelError('unknown_method', message, { reason: 'no_handler', worker });
}
