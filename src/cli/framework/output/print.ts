import { hasColour } from './colour.ts';
import type { CliCommand } from '../command.ts';
import type { CliEnvironment } from '../environment.ts';
import { render, type Format, type View } from './output.ts';
import { ERRORS, type EvenkeelError } from '../../../errors.ts';

/** Prints the result of a command on stdout, in the format that `-o` chose. */
export function print(command: CliCommand, environment: CliEnvironment, view: View): void {
  const { output } = command.opts<{ output: Format }>();
  environment.out(
    render({ ...view, data: envelope(command.path, view.data) }, output, hasColour(environment)),
  );
}

/**
 * Returns what `-o json` prints: the fields that every answer has, and then those of the command. The three about the
 * cluster are null if no node has told them. `docs/cli.schema.json` describes the result.
 */
export function envelope(command: string, fields: object): object {
  return { command, revision: null, term: null, leaderId: null, ...fields };
}

/** Returns the answer of a command that failed. */
export function errorEnvelope(command: string, error: EvenkeelError): object {
  const { code, message, retriable } = error;
  const { revision = null, leader = null, retriable: _retriable, ...data } = error.data;
  const fields = { code, message, retriable, exitCode: ERRORS[code].exit, data };
  return envelope(command, { revision, leaderId: leader, error: fields });
}
