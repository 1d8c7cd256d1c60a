import { hashOfKey } from '../platform/text/credentials.ts';
import { withoutSecrets } from '../platform/text/secrets.ts';

const MAX_METHOD_CHARS = 200;
const SECRET_KEY = /token|secret|password|authorization|verifier/i;
const MAX_KEYS = 32;
const MAX_KEY_CHARS = 64;
const MAX_DEPTH = 3;
/**
 * The longest JSON of one parameter, so that a long one cannot crowd out those that name the call's target.
 */
const MAX_PARAM_CHARS = 1_024;
const MAX_PARAMS_CHARS = 4_096;

/**
 * Returns an unchecked request as the audit log shows it: bounded in size, and without secrets.
 * @returns the JSON of the keys `method`, `params` and `requestId`, without braces
 */
export function auditedRequest(method: string, params: unknown): string {
  const shown: string[] = [];
  let requestId = 'null';
  let left = MAX_PARAMS_CHARS;
  for (const [key, whole] of typeof params === 'object' && params !== null
    ? serialiseFields(params, 1)
    : []) {
    let json = whole;
    if (json.length > Math.min(left, MAX_PARAM_CHARS)) json = '"[too long]"';
    else left -= json.length;
    if (key === 'requestId') requestId = json.startsWith('"') ? json : 'null';
    else if (key !== 'deadlineMs') shown.push(`${quoted(key)}:${json}`);
  }
  const name = quoted(method.slice(0, MAX_METHOD_CHARS));
  return withoutSecrets(`"method":${name},"params":{${shown.join(',')}},"requestId":${requestId}`);
}

/** Returns the JSON of a value, with placeholders for the parts that are too long or nested too deeply. */
function pruned(value: unknown, depth: number): string {
  if (typeof value === 'string') return value.length > MAX_PARAM_CHARS ? '"[too long]"' : quoted(value);
  if (typeof value === 'number' || typeof value === 'boolean') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return 'null';
  if (depth >= MAX_DEPTH || value instanceof Uint8Array) return '"[omitted]"';
  if (Array.isArray(value)) {
    if (value.length > MAX_KEYS) return `"[${value.length} items]"`;
    return `[${value.map((item) => pruned(item, depth + 1)).join(',')}]`;
  }
  const pairs: string[] = [];
  for (const [key, json] of serialiseFields(value, depth + 1)) pairs.push(`${quoted(key)}:${json}`);
  return `{${pairs.join(',')}}`;
}

/**
 * Returns the JSON of each field of an object, with secrets redacted.
 * @param depth How deeply the fields' values are nested.
 */
function serialiseFields(from: object, depth: number): Map<string, string> {
  const keys = Object.keys(from);
  const fields = new Map<string, string>();
  for (const key of keys.slice(0, MAX_KEYS)) {
    const value = (from as Record<string, unknown>)[key];
    // The parameter `key` of `resolve` is a key of a program, which may be a secret.
    const shown = depth === 1 && key === 'key' && typeof value === 'string' ? hashOfKey(value) : value;
    const json = SECRET_KEY.test(key) ? '"[redacted]"' : pruned(shown, depth);
    fields.set(key.slice(0, MAX_KEY_CHARS), json);
  }
  if (keys.length > MAX_KEYS) fields.set('[more]', String(keys.length - MAX_KEYS));
  return fields;
}

/** Returns the JSON of a text. Most texts need no escape, and finding that out costs less than `JSON.stringify`. */
function quoted(text: string): string {
  return /[^ !#-[\]-~]/.test(text) ? JSON.stringify(text) : `"${text}"`;
}
