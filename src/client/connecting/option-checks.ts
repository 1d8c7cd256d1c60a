import { EvenkeelError } from '../../errors.ts';
import { isObject } from '../../platform/encoding/is-object.ts';
import { didYouMean, similar } from '../../platform/text/similar.ts';

/** What the value of an option must be. `undefined` passes unless the option is required. */
export interface Rule {
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
  readonly isRequired?: true;
}

/** A rule for every option of a type. */
export type Rules<Options> = { readonly [Name in keyof Options]-?: Rule };

export const TEXT: Rule = {
  expected: 'a string that is not empty',
  accepts: (value) => typeof value === 'string' && value !== '',
};
export const FLAG: Rule = { expected: 'true or false', accepts: (value) => typeof value === 'boolean' };
export const FUNCTION: Rule = { expected: 'a function', accepts: (value) => typeof value === 'function' };
export const OBJECT: Rule = { expected: 'an object', accepts: isObject };
export const DURATION: Rule = {
  expected: 'a number of milliseconds above 0',
  accepts: (value) => typeof value === 'number' && value > 0,
};

export function wholeNumber(min: number, max = Number.MAX_SAFE_INTEGER): Rule {
  return {
    expected: `a whole number from ${min}${max === Number.MAX_SAFE_INTEGER ? '' : ` to ${max}`}`,
    accepts: (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
  };
}

export function withMethods(...names: string[]): Rule {
  return {
    expected: `an object with the methods ${names.join(', ')}`,
    accepts: (value) => names.every((name) => typeof Object(value)[name] === 'function'),
  };
}

export function required(rule: Rule): Rule {
  return { ...rule, isRequired: true };
}

/**
 * Checks options at run time, since a program without types may pass anything. No message quotes a string
 * value, which may be a secret.
 *
 * @param owner The function or class that takes the options, for the message.
 * @throws {EvenkeelError} `invalid_argument`
 */
export function checkOptions(owner: string, options: unknown, rules: Readonly<Record<string, Rule>>): void {
  const invalid = (problem: string): Error => new EvenkeelError('invalid_argument', `${owner}: ${problem}`);
  if (!isObject(options)) throw invalid(`the options must be an object, not ${describeValue(options)}`);
  const known = Object.keys(rules);
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined) {
    const hint = didYouMean(similar(unknown, known)) ?? `the options are ${known.join(', ')}`;
    throw invalid(`${unknown} is not an option; ${hint}`);
  }
  for (const [name, { expected, accepts, isRequired }] of Object.entries(rules)) {
    const value = options[name];
    if (value === undefined && isRequired) throw invalid(`${name} is missing: it must be ${expected}`);
    if (value !== undefined && !accepts(value))
      throw invalid(`${name} must be ${expected}, not ${describeValue(value)}`);
  }
}

function describeValue(value: unknown): string {
  if (typeof value === 'string') return value === '' ? 'an empty string' : 'this string';
  if (Array.isArray(value)) return 'this list';
  return isObject(value) || typeof value === 'function' ? `this ${typeof value}` : String(value);
}
