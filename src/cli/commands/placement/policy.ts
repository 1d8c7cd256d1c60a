import { Option } from 'commander';
import { policyFields, policyRow, shownPolicy } from '../../../../placement/model/policy.ts';
import { parseCount } from '../../framework/arguments.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { table, type Column } from '../../framework/output/output.ts';
import { parseSetting, settingText } from './policy-settings.ts';
import { showDryRun, notePreview, type DryRun } from './preview.ts';
import { dryRunOption, withWait, type WaitOptions } from '../../framework/wait/wait.ts';
import { waitUntilPlaced } from '../../framework/wait/placed.ts';

const COLUMNS: readonly Column<[string, string]>[] = [
  { name: 'KEY', cell: ([key]) => key },
  { name: 'VALUE', cell: ([, value]) => value },
];

interface PolicyOptions extends WaitOptions {
  readonly dryRun?: true;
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
      new Option(
        '--rejoin-lost <who>',
        'who takes back a node that lost its disk. manual: an operator; auto: the cluster',
      ).choices(policyFields.rejoinLost.of),
    )
    .option('--expected-revision <n>', 'refuse if the policy has another revision', parseCount)
    .addOption(dryRunOption())
    .example('placement policy', 'placement policy restoreAfter=5m maxConcurrentMoves=4');
  withWait(command, 'every shard is in its place');
  clusterCommand(command, environment, async (session, options: PolicyOptions, pairs) => {
    const { client, show } = session;
    const { expectedRevision, rejoinLost } = options;
    const settings = rejoinLost === undefined ? pairs : [...pairs, `rejoinLost=${rejoinLost}`];
    if (settings.length > 0) return change(session, settings, options);
    if (expectedRevision !== undefined) {
      command.error('error: --expected-revision is for a change: give a key=value too');
    }
    if (options.dryRun || options.wait)
      command.error('error: --dry-run and --wait are for a change: give a key=value too');
    const answer = await client.call('placement.policy.get');
    const rows = Object.entries(policyRow(shownPolicy(answer))).map(([key, value]) =>
      settingText(key, value),
    );
    show({ data: answer, text: () => table(COLUMNS, rows) });
  });
}

async function change(session: Session, settings: readonly string[], options: PolicyOptions): Promise<void> {
  const { client } = session;
  const params = {
    ...Object.fromEntries(settings.map(parseSetting)),
    expectedRevision: options.expectedRevision,
  };
  const callDryRun: DryRun = (how) => client.call('placement.policy.set', { ...params, ...how });
  if (options.dryRun) return showDryRun(session, callDryRun, `would set ${settings.join(' ')}`);
  if ('leaderZones' in params) await notePreview(session, callDryRun);
  session.done(`set ${settings.join(' ')}`, await client.call('placement.policy.set', params));
  if (options.wait === true) await waitUntilPlaced(session, []);
}
