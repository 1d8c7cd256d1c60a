import type { IncomingHttpHeaders } from 'node:http';
import { stringify, type ParsedUrlQueryInput } from 'node:querystring';
import { EvenkeelError } from '../../errors.ts';

const JSON_TYPE = /^[^;]*[/+]json\s*(?:;|$)/i;
const FORM_TYPE = /^application\/x-www-form-urlencoded\s*(?:;|$)/i;

/**
 * Returns a function that turns what a framework has made of a body into bytes again.
 *
 * @throws {EvenkeelError} `invalid_argument` if the owner would not get the same from those bytes.
 */
export function encoderOf(body: unknown, headers: IncomingHttpHeaders): () => Uint8Array {
  const { 'content-type': type = '', 'content-length': length } = headers;
  if (ArrayBuffer.isView(body)) return () => new Uint8Array(body.buffer, body.byteOffset, body.byteLength);
  const isJson = JSON_TYPE.test(type);
  // JSON that is one string is parsed to a string too. Only its length, without the quotes, tells it from the text of a body.
  if (typeof body === 'string' && (!isJson || length !== undefined)) {
    const isParsed = isJson && Buffer.byteLength(body) < Number(length);
    return () => Buffer.from(isParsed ? JSON.stringify(body) : body);
  }
  if (isJson && body !== undefined && typeof body !== 'string')
    return () => Buffer.from(JSON.stringify(body));
  if (FORM_TYPE.test(type) && isFlatForm(body)) return () => Buffer.from(formText(body));
  const problem =
    body === undefined
      ? 'pass what was read as the option body'
      : 'what was made of it cannot be sent again unchanged, so pass its bytes as the option body';
  const message = `handle: the body of the request has been read: ${problem}, or call handle before the parser`;
  throw new EvenkeelError('invalid_argument', message);
}

function isFlatForm(body: unknown): body is ParsedUrlQueryInput {
  if (typeof body !== 'object' || body === null) return false;
  const isList = (value: unknown): boolean =>
    Array.isArray(value) && value.length > 0 && value.every((each) => typeof each === 'string');
  return Object.values(body).every((value) => typeof value === 'string' || isList(value));
}

/** Only a parser that knows brackets makes a list of one, and without them it would arrive as a text. */
function formText(form: ParsedUrlQueryInput): string {
  const fields = Object.entries(form).map(([name, value]) =>
    stringify({ [Array.isArray(value) && value.length === 1 ? `${name}[]` : name]: value }),
  );
  return fields.join('&');
}
