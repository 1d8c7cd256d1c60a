import { expect, it } from 'vitest';
import { settingsOf, withSettings } from '../../../../../src/cli/commands/resource/settings.ts';
import { CliCommand } from '../../../../../src/cli/framework/command.ts';

it.each([
  [
    ['a', 'b'],
    ['a', 'b'],
  ],
  [['a', 'any'], []],
  [['a', 'default'], null],
  [['any', 'b'], ['b']],
])('--leader-zones, given as %j, sets %j', (values, leaderZones) => {
  const args = values.flatMap((value) => ['--leader-zones', value]);
  const command = withSettings(new CliCommand('alter')).parse(args, { from: 'user' });
  expect(settingsOf(command)).toEqual({ leaderZones });
});
