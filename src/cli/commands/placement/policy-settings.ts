import type { Field } from '../../../../placement/model/index.ts';
import { policyFields } from '../../../../placement/model/policy.ts';
import { quote } from '../../../command/names.ts';
import { EvenkeelError } from '../../../errors.ts';
import { parseBytes } from '../../../platform/text/byte-sizes.ts';
import { exactDuration, parseDurationMs } from '../../../platform/text/durations.ts';
import { didYouMean, similar } from '../../../platform/text/similar.ts';
import { parseList } from '../../framework/arguments.ts';

const FIELDS: readonly (readonly [string, Field])[] = Object.entries(policyFields);

/** Returns a policy key without `Ms`, since the CLI writes a duration's unit in its value. */
function settingName(key: string): string {
  return key.replace(/Ms$/, '');
}

function fieldNamed(name: string): readonly [string, Field] | undefined {
  return FIELDS.find(([key]) => key === name || settingName(key) === name);
}

/** Returns a field of the policy as a user would set it: `restoreAfter`, `5m`. */
export function settingText(key: string, value: unknown): [name: string, value: string] {
  return [
    settingName(key),
    key.endsWith('Ms') && typeof value === 'number' ? exactDuration(value) : String(value),
  ];
}

/**
 * Reads `restoreAfter=5m`, `restoreAfterMs=5m` or `restoreAfterMs=300000`.
 *
 * @returns the key and the value as the API takes them
 * @throws EvenkeelError `invalid_argument`
 */
export function parseSetting(text: string): [string, unknown] {
  const [name = '', value] = text.split(/=(.*)/s);
  if (value === undefined) throw invalid(`${quote(text)} is not key=value, as in restoreAfter=5m`);
  const [key, field] = fieldNamed(name) ?? [];
  if (key === undefined || field === undefined) {
    const names = FIELDS.map(([each]) => settingName(each));
    const hint = didYouMean(similar(settingName(name), names)) ?? `the keys are ${names.join(', ')}`;
    throw invalid(`no policy key named ${name}; ${hint}`);
  }
  const words = wordsOf(field);
  // A list's value keeps its letter case, since `NULL` may be the name of a zone.
  const word = words.find((each) => String(each) === (field.type === 'list' ? value : value.toLowerCase()));
  if (word !== undefined) return [key, word];
  if (field.type === 'list') return [key, value === 'any' ? null : parseList(value)];
  if (field.type !== 'integer')
    throw invalid(`${name} must be ${words.map(String).join(' or ')}, not ${quote(value)}`);
  if (key.endsWith('Bytes')) return [key, sizeSetting(name, value, field.max)];
  const isDuration = key.endsWith('Ms');
  // A number without a unit is accepted only under the key with `Ms`. Under the short key it could also mean
  // seconds.
  const isNumber = /^\d+$/.test(value) && (name === key || value === '0');
  const number = isNumber ? Number(value) : isDuration ? parseDurationMs(value) : null;
  if (number !== null && number >= field.min && number <= field.max) return [key, number];
  const range = `from ${settingText(key, field.min)[1]} to ${settingText(key, field.max)[1]}`;
  const duration = number === null ? 'a duration like 500ms, 10s or 5m' : range;
  throw invalid(`${name} must be ${isDuration ? duration : `a whole number ${range}`}, not ${quote(value)}`);
}

function sizeSetting(name: string, value: string, max: number): number {
  const bytes = parseBytes(value);
  if (bytes !== null && bytes <= max) return bytes;
  const wanted = bytes === null ? 'a size like 500GB or 2TiB, or null' : `at most ${max} bytes`;
  throw invalid(`${name} must be ${wanted}, not ${quote(value)}`);
}

/** Returns the keys, or once a key is typed, its values. */
export function settingCandidates(typed: string): string[] {
  const [name = '', value] = typed.split('=');
  if (value === undefined) return FIELDS.map(([key]) => `${settingName(key)}=`);
  const [, field] = fieldNamed(name) ?? [];
  return field === undefined ? [] : wordsOf(field).map((word) => `${name}=${String(word)}`);
}

/** Returns the values of a field that are not numbers. */
function wordsOf(field: Field): (string | boolean | null)[] {
  const words = field.type === 'oneOf' ? field.of : field.type === 'boolean' ? [true, false] : [];
  return [...words, ...(field.nullable === true ? [null] : [])];
}

function invalid(message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', message);
}
