import { ERRORS, EvenkeelError, NAMED_THINGS, noneNamed, type ErrorCode } from '../../errors.ts';
import { Fields, Malformed } from './fields.ts';
import type { CommandResult } from '../types.ts';

/** Reads and checks the result of a command, from a snapshot or another member. */
export function readResult(value: unknown, path: string): CommandResult {
  const f = new Fields(value, path);
  const ok = f.boolean('ok');
  const revision = f.integer('revision');
  const result: CommandResult = ok
    ? { ok, revision, value: f.take('value') }
    : { ok, revision, error: readError(f.fields('error')) };
  f.end();
  return result;
}

/** Returns the error that the caller of a refused command gets. */
export function errorOf({ error, revision }: Extract<CommandResult, { ok: false }>): EvenkeelError {
  return new EvenkeelError(error.code, error.message, { ...factsOf(error.message), revision });
}

/**
 * Extracts the fields of `error.data` from a refusal's message. The state keeps only the code and the message
 * for retries, so these messages are a stored format.
 */
function factsOf(message: string): Record<string, unknown> {
  for (const thing of NAMED_THINGS) {
    const start = noneNamed(thing, '');
    if (message.startsWith(start)) return { thing, name: message.slice(start.length) };
  }
  const params = ['overwrite', 'force'].filter((param) => message.includes(`give "${param}"`));
  return params.length > 0 ? { params } : {};
}

function readError(f: Fields): { code: ErrorCode; message: string } {
  const code = f.string('code');
  if (!isErrorCode(code)) throw new Malformed(`${f.path}.code`, 'is not a known error code');
  const error = { code, message: f.string('message') };
  f.end();
  return error;
}

function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(ERRORS, code);
}
