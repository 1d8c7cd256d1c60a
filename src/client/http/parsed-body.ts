import type { IncomingHttpHeaders } from 'node:http';
import { stringify, type ParsedUrlQueryInput } from 'node:querystring';
import { EvenkeelError } from '../../errors.ts';

const JSON_TYPE = /^[^;]*[/+]json\s*(?:;|$)/i;
const FORM_TYPE = /^application\/x-www-form-urlencoded\s*(?:;|$)/i;

/**
 * Serialises a framework's parsed body back to bytes.
 *
 * @throws {EvenkeelError} `invalid_argument` if the owner would parse those bytes to a different body.
 */
export function encodeBody(body: unknown, headers: IncomingHttpHeaders): Uint8Array {
  const { 'content-type': type = '', 'content-length': length } = headers;
  if (ArrayBuffer.isView(body)) return new Uint8Array(body.buffer, body.byteOffset, body.byteLength);
  const isJson = JSON_TYPE.test(type);
  // A string may be the raw text of a JSON body, or the parsed value of a JSON string. The parsed value is
  // shorter than `Content-Length`, as it lacks the quotes.
  if (typeof body === 'string' && (!isJson || length !== undefined)) {
    const isParsed = isJson && Buffer.byteLength(body) < Number(length);
    return Buffer.from(isParsed ? JSON.stringify(body) : body);
  }
  if (isJson && body !== undefined && typeof body !== 'string') return Buffer.from(JSON.stringify(body));
  if (FORM_TYPE.test(type) && isFlatForm(body)) return Buffer.from(formText(body));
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

/**
 * Serialises a form. A list of one item gets brackets, as in `a[]=1`, or the owner would parse it as a plain
 * text.
 */
function formText(form: ParsedUrlQueryInput): string {
  const fields = Object.entries(form).map(([name, value]) =>
    stringify({ [Array.isArray(value) && value.length === 1 ? `${name}[]` : name]: value }),
  );
  return fields.join('&');
}
