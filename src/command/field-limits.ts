import { MAX_COUNTER, type Field, type FieldTable, type Shape } from '../../placement/model/index.ts';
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
  for (const [key, field] of Object.entries<Field>(table)) {
    const problem = valueProblem(`${what} ${key}`, field, values[key]);
    if (problem !== null) return problem;
  }
  return null;
}

function valueProblem(what: string, shape: Shape, value: unknown): Problem | null {
  if (value === undefined || value === null) return null;
  if (shape.type === 'integer') {
    const { min, max } = shape;
    const number = Number(value);
    return number < min || number > max ? over(`${what} ${number} must be ${min} to ${max}`) : null;
  }
  if (shape.type === 'counter') {
    const number = Number(value);
    return number > MAX_COUNTER ? over(`${what} ${number}, at most ${MAX_COUNTER} is allowed`) : null;
  }
  if (shape.type === 'record') return fieldLimitProblem(what, shape.of, value);
  if (shape.type !== 'list' || !Array.isArray(value) || shape.of.type === 'id') return null;
  for (const item of value) {
    const problem = valueProblem(what, shape.of, item);
    if (problem !== null) return problem;
  }
  return null;
}

/** Checks the reason that an operator gives for a mode or a pause. */
export function reasonProblem(what: string, reason = ''): Problem | null {
  const bytes = Buffer.byteLength(reason);
  if (bytes > MAX_MODE_REASON_BYTES)
    return over(`${what} bytes of the reason: ${bytes}, at most ${MAX_MODE_REASON_BYTES}`);
  const unprintable = textProblem(`${what} reason`, reason);
  return unprintable === null ? null : invalid(unprintable);
}
