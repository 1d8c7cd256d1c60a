import { Option } from 'commander';
import { policyFields } from '../../placement/model/policy.ts';
import { parseCount } from './arguments.ts';
import { clusterCommand } from './cluster-command.ts';
import type { CliCommand } from './command.ts';
import type { CliEnvironment } from './environment.ts';
import { table, type Column } from './output.ts';
import { parseSetting, settingText } from './policy-settings.ts';

const COLUMNS: readonly Column<[string, string]>[] = [
  { name: 'KEY', cell: ([key]) => key },
  { name: 'VALUE', cell: ([, value]) => value },
];

interface PolicyOptions {
  readonly expectedRevision?: number;
  readonly rejoinLost?: string;
}

/** Adds `placement policy`. */
export function addPolicy(noun: CliCommand, environment: CliEnvironment): void {
  const command = noun
    .command('policy')
    .description('show the policy, or change the given keys')
    .argument('[setting...]', 'key=value; a duration has a unit, as in restoreAfter=5m')
    .addOption(
      new Option('--rejoin-lost <who>', 'the same as rejoinLost=<who>').choices(policyFields.rejoinLost.of),
    )
    .option('--expected-revision <n>', 'refuse if the policy has another revision', parseCount)
    .example('placement policy', 'placement policy restoreAfter=5m maxConcurrentMoves=4');
  clusterCommand(command, environment, async ({ client, show, done }, options: PolicyOptions, pairs) => {
    const { expectedRevision, rejoinLost } = options;
    const settings = rejoinLost === undefined ? pairs : [...pairs, `rejoinLost=${rejoinLost}`];
    if (settings.length > 0) {
      const patch = Object.fromEntries(settings.map(parseSetting));
      const answer = await client.call('placement.policy.set', { ...patch, expectedRevision });
      done(`set ${settings.join(' ')}`, answer);
      return;
    }
    if (expectedRevision !== undefined) {
      command.error('error: --expected-revision is for a change: give a key=value too');
    }
    const answer = await client.call('placement.policy.get');
    const rows = Object.entries(answer.policy).map(([key, value]) => settingText(key, value));
    show({ data: answer, text: () => table(COLUMNS, rows) });
  });
}
