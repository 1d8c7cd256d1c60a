import { expect, it } from 'vitest';
import { CliCommand } from '../../../../src/cli/framework/command.ts';
import { findCommand } from '../../../../src/cli/framework/command-line.ts';

async function verbsLoadedFor(...args: string[]): Promise<string[]> {
  const program = new CliCommand('evenkeel');
  const noun = program.command('broker');
  noun.lazily(async () => {
    noun.command('list');
    noun.lazily(...['drain', 'remove', 'run'].map((verb) => async () => void noun.command(verb)));
  });
  await findCommand(program, ['broker', ...args]);
  return noun.commands.map((verb) => verb.name());
}

it('a command line loads no verb after its own', async () => {
  expect(await verbsLoadedFor('list')).toEqual(['list']);
  expect(await verbsLoadedFor('drain', 'b1')).toEqual(['list', 'drain']);
  expect(await verbsLoadedFor('rm', 'b1')).toEqual(['list', 'drain', 'remove']);
});

it.each(['--help', 'drian'])('`broker %s` loads every verb, for the help or a suggestion', async (word) => {
  expect(await verbsLoadedFor(word)).toEqual(['list', 'drain', 'remove', 'run']);
});
