import { EvenkeelError } from '../errors.ts';
import { asMap, asString, createRowReader } from '../state/index.ts';
import { COMMANDS, type Command } from './types.ts';

type Reader = (value: unknown, path: string) => object;

const READERS: ReadonlyMap<string, Reader> = new Map(
  Object.entries(COMMANDS).map(([type, fields]) => [
    type,
    createRowReader({ type: { type: 'text', meaning: 'which command it is' }, ...fields }),
  ]),
);

/**
 * The command has a type that this version does not know. The member must stop applying, never skip the
 * command (hazard 36).
 */
export class UnknownCommand extends EvenkeelError {
  constructor(message: string) {
    super('newer_format', message);
    this.name = 'UnknownCommand';
  }
}

export function readCommand(value: unknown, path: string): Command {
  const type = asString(asMap(value, path)['type'], `${path}.type`);
  const read = READERS.get(type);
  if (read === undefined) {
    throw new UnknownCommand(
      `command type ${JSON.stringify(type.slice(0, 80))} is not known to this version`,
    );
  }
  return read(value, path) as Command;
}
