import { hasColour } from './colour.ts';
import type { CliCommand } from '../command.ts';
import { envelope } from './envelope.ts';
import type { CliEnvironment } from '../environment.ts';
import { render, type Format, type View } from './output.ts';

/** Prints the result of a command on stdout, in the format that `-o` chose. */
export function print(command: CliCommand, environment: CliEnvironment, view: View): void {
  const { output } = command.opts<{ output: Format }>();
  environment.out(
    render({ ...view, data: envelope(command.path, view.data) }, output, hasColour(environment)),
  );
}
