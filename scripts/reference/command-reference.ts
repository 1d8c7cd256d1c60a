import type { Option } from 'commander';
import { CONNECTION_GROUP } from '../../src/cli/framework/connection.ts';
import type { CliCommand } from '../../src/cli/index.ts';
import { SERVE_OPTIONS } from '../../src/config.ts';
import { allCommands } from '../../tests/support/worlds/cli.ts';
import { code, table } from './pages.ts';

/** Markdown would take a placeholder such as `<id>` for a tag. */
const prose = (text: string): string =>
  text.replaceAll(/`[^`]*`|</g, (found) => (found === '<' ? '\\<' : found));

const isConnection = ({ helpGroupHeading }: Option): boolean => helpGroupHeading === CONNECTION_GROUP;

function optionTable(command: CliCommand, options: readonly Option[]): string {
  const help = command.createHelp();
  return table(
    ['option', 'meaning'],
    options.map((option) => [code(option.flags), prose(help.optionDescription(option))]),
  );
}

function section(command: CliCommand): string[] {
  const usage = command
    .createHelp()
    .commandUsage(command)
    .replace(/\|\w+(?= \[options\])/, '');
  const head = [`### ${command.path}`, `${code(usage)}: ${prose(command.description())}`];
  if (command.path === 'serve') return [...head, 'See [Configuration](configuration.md).'];
  const own = command.options.filter(
    (option) => !option.hidden && !isConnection(option) && option.short !== '-o',
  );
  return own.length === 0 ? head : [...head, optionTable(command, own)];
}

/** Every command with its own options. `stream` and `cache` would repeat `resource`. */
export async function commandReference(): Promise<string> {
  return (await allCommands())
    .filter(([path]) => !/^(stream|cache) /.test(path))
    .flatMap(([, command]) => section(command))
    .join('\n\n');
}

/** The options that all commands which call a cluster share. */
export async function connectionOptions(): Promise<string> {
  const command = new Map(await allCommands()).get('cluster status')!;
  return optionTable(command, command.options.filter(isConnection));
}

export function serveOptions(): string {
  const rows = SERVE_OPTIONS.map(({ flag, value, description, fallback }) => {
    const without = value !== null && fallback === null ? 'required' : '';
    return [
      code(value === null ? flag : `${flag} <${value}>`),
      fallback ? code(fallback) : without,
      prose(description),
    ];
  });
  return table(['option', 'default', 'meaning'], rows);
}
