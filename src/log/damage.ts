import { EvenkeelError } from '../errors.ts';

/** Returns the error for a damaged or incomplete store. The member must not serve, vote or replicate from it. */
export function damageError(directory: string, what: string): EvenkeelError {
  return new EvenkeelError(
    'corrupt',
    `the data directory ${directory} is damaged: ${what}. This member must not run on it. Move the directory aside, ` +
      'start the member with an empty one and run `evenkeel member replace` with its id. The other members have ' +
      'everything that was committed. Without a quorum of them, see `evenkeel recover` and `evenkeel restore`',
  );
}
