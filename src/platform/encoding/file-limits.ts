import { EvenkeelError } from '../../errors.ts';

/** How deeply lists and maps may be nested in JSON and YAML. */
export const MAX_DEPTH = 64;
/** The most items of one list or map in a file. The checks of each kind of file set tighter limits. */
export const MAX_FILE_ITEMS = 2_000_000;

export function tooDeep(place: string): EvenkeelError {
  return new EvenkeelError('limit_exceeded', `${place}: values are nested more than ${MAX_DEPTH} deep`);
}

/** Returns the message about a key that is repeated, or that is `__proto__`. */
export function keyProblem(key: string): string {
  const problem = key === '__proto__' ? 'which is not allowed' : 'twice: leave one out';
  return `an object has the key ${JSON.stringify(key.slice(0, 80))} ${problem}`;
}
