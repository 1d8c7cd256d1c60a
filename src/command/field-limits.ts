import { MAX_COUNTER, type Field, type FieldTable, type Shape } from '../../placement/model/index.ts';
import { utf8Bytes } from '../platform/text/byte-sizes.ts';
import { over, type Problem, invalid } from './problem.ts';
import { MAX_MODE_REASON_BYTES } from './limits.ts';
import { textProblem } from './names.ts';

/**
 * Finds the first number in a row, or in a record inside it, that exceeds the limits of its field. Skips
 * missing fields.
 * @param what the start of the message, for example `broker b1:`
 */
export function fieldLimitProblem(what: string, table: FieldTable, row: object): Problem | null {
  const values = row as Readonly<Record<string, unknown>>;
  for (const key in table) {
    const value = values[key];
    if (typeof value !== 'number' && (typeof value !== 'object' || value === null)) continue;
    const problem = valueProblem(what, key, table[key] as Field, value);
    if (problem !== null) return problem;
  }
  return null;
}

function valueProblem(what: string, key: string, shape: Shape, value: unknown): Problem | null {
  if (value === undefined || value === null) return null;
  if (shape.type === 'integer' || shape.type === 'number') {
    const { min, max } = shape;
    const number = Number(value);
    return number < min || number > max ? over(`${what} ${key} ${number} must be ${min} to ${max}`) : null;
  }
  if (shape.type === 'counter') {
    const number = Number(value);
    return number > MAX_COUNTER ? over(`${what} ${key} ${number}, at most ${MAX_COUNTER} is allowed`) : null;
  }
  if (shape.type === 'record') return fieldLimitProblem(`${what} ${key}`, shape.of, value);
  if (shape.type !== 'list' || !Array.isArray(value) || shape.of.type === 'id') return null;
  for (const item of value) {
    const problem = valueProblem(what, key, shape.of, item);
    if (problem !== null) return problem;
  }
  return null;
}

/** Checks the reason that an operator gives for a mode or a pause. */
export function reasonProblem(what: string, reason = ''): Problem | null {
  const bytes = utf8Bytes(reason);
  if (bytes > MAX_MODE_REASON_BYTES)
    return over(`${what} bytes of the reason: ${bytes}, at most ${MAX_MODE_REASON_BYTES}`);
  const unprintable = textProblem(`${what} reason`, reason);
  return unprintable === null ? null : invalid(unprintable);
}
