import { idProblem } from '../../../command/names.ts';
import { EvenkeelError } from '../../../errors.ts';
import type { CliCommand } from '../../framework/command.ts';
import { addSettingOptions, connectionFrom } from '../../framework/connection.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { outputOption, table, type Column } from '../../framework/output/output.ts';
import { print } from '../../framework/output/print.ts';
import {
  profileNamed,
  readProfiles,
  withAbsolutePaths,
  writeProfiles,
  type Profile,
} from '../../../client/connecting/profiles.ts';

const COLUMNS: readonly Column<Profile & { name: string; current: boolean }>[] = [
  { name: 'PROFILE', cell: ({ name }) => name },
  { name: 'CURRENT', cell: ({ current }) => current },
  { name: 'ENDPOINTS', cell: ({ endpoints }) => endpoints ?? null },
  { name: 'CREDENTIALS', cell: ({ tokenFile, cert }) => tokenFile ?? cert ?? null },
];

/** Defines `profile`, which keeps the endpoints and credentials of clusters under names. */
export function defineProfile(noun: CliCommand, environment: CliEnvironment): void {
  const { env, note } = environment;
  const done = (command: CliCommand, name: string, line: string): void => {
    note(`${line}\n`);
    if (command.getOptionValue('output') !== 'table')
      print(command, environment, { data: { name }, text: () => line });
  };
  const list = noun.command('list').description('list the profiles').example('profile list');
  list.addOption(outputOption('name')).action(() => {
    const { current, profiles } = readProfiles(env);
    const items = [...profiles].map(([name, profile]) => ({ name, current: name === current, ...profile }));
    print(list, environment, {
      data: { items },
      names: [...profiles.keys()],
      text: () => table(COLUMNS, items),
    });
  });
  addSettingOptions(noun.command('set <name>'))
    .description('create or replace a profile')
    .example('profile set prod --endpoints n1.example.org:7401 --ca ca.crt --token-file admin.token')
    .addOption(outputOption())
    .action((name: string, { output: _output, ...given }: Profile & { output: string }, set: CliCommand) => {
      const problem = idProblem('profile', name);
      if (problem !== null) throw new EvenkeelError('invalid_argument', problem);
      // Wrong settings are refused here, and not at their first use.
      connectionFrom(given, environment);
      const { current, profiles } = readProfiles(env);
      writeProfiles(env, { current, profiles: new Map(profiles).set(name, withAbsolutePaths(given, '.')) });
      done(set, name, `saved profile ${name}`);
    });
  noun
    .command('use <profile>')
    .description('use a profile for every command that is given no endpoints')
    .example('profile use prod')
    .addOption(outputOption())
    .action((name: string, _options: object, use: CliCommand) => {
      const known = readProfiles(env);
      profileNamed(known, name);
      writeProfiles(env, { ...known, current: name });
      done(use, name, `commands now use profile ${name}`);
    });
}
