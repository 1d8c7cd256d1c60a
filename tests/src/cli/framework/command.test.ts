import { expect, it } from 'vitest';
import { findCommand } from '../../../../src/cli/framework/command-line.ts';
import type { CliCommand } from '../../../../src/cli/index.ts';
import { allCommands, runCli } from '../../../support/worlds/cli.ts';

const programOf = (command: CliCommand): CliCommand =>
  command.parent === null ? command : programOf(command.parent as CliCommand);

it.each(await allCommands())(
  'the help of %s has its required options, and examples that parse',
  async (path, command) => {
    const { out } = await runCli([...path.split(' '), '--help']);
    for (const { long, mandatory } of command.options)
      if (mandatory) expect(out.split('\n')[0]).toContain(long);
    expect(command.examples).not.toEqual([]);
    const program = programOf(command);
    command.action(() => {});
    for (const example of command.examples) {
      expect(out).toContain(`\n  evenkeel ${example}\n`);
      const words = example.replace(/ [>|] .*/, '').split(' ');
      expect((await findCommand(program, words)).command.path).toBe(path);
      await program.parseAsync(words, { from: 'user' });
    }
  },
);

it.each([
  ['--wait broker drain b2', 'broker drain', '--wait b2'],
  ['broker --timeout 5s drain b2 --wait', 'broker drain', '--timeout 5s b2 --wait'],
  ['-ojson --endpoints=a:1 broker ls', 'broker list', '-ojson --endpoints=a:1'],
  ['--resource move shard --broker show list', 'shard list', '--resource move --broker show'],
  ['broker show list', 'broker show', 'list'],
  ['broker append s/0 -- -o help', 'broker append', 's/0 -- -o help'],
])('"%s" is the command "%s" with "%s"', async (line, path, rest) => {
  const [[, any]] = (await allCommands()) as [[string, CliCommand]];
  const found = await findCommand(programOf(any), line.split(' '));
  expect([found.command.path, found.rest.join(' ')]).toEqual([path, rest]);
});
