import { InvalidArgumentError } from 'commander';
import { OVERRIDABLE, type Override } from '../../../../placement/model/broker/overrides.ts';
import { collectLabels, parseCount, parseList, parsePositive } from '../../framework/arguments.ts';
import { waitUntilBalanced } from '../../framework/wait/balanced.ts';
import { clusterCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { showDryRun, notePreview, type DryRun } from '../placement/preview.ts';
import { dryRunOption, withWait, type WaitOptions } from '../../framework/wait/wait.ts';

type Setting = (typeof OVERRIDABLE)[number];

interface SetOptions extends WaitOptions {
  readonly dryRun?: true;
  readonly weight?: number;
  readonly maxShards?: number | false;
  readonly zone?: string | false;
  readonly label?: Override['labels'];
  /** The settings to unset, or `true` for all. */
  readonly unset?: Setting[] | true;
}

const UNSET_NAMES = 'weight, max-shards, zone or labels';

/** Adds `broker set`. */
export function addSet(noun: CliCommand, environment: CliEnvironment): void {
  const command = noun
    .command('set <broker>')
    .description('override what a broker registers with, until --unset')
    .option('--weight <n>', 'its share of leaders and copies, relative to the others', parsePositive)
    .option('--max-shards <n>', 'the most copies it may have', parseCount)
    .option('--no-max-shards', 'let the broker have any number of copies')
    .option('--zone <zone>', 'its rack or zone')
    .option('--no-zone', 'make the broker a zone of its own')
    .option('--label <key=value>', 'set a label, or remove it with key- (repeatable)', collectLabels(true))
    .option(
      '--unset [settings]',
      `end the override of ${UNSET_NAMES} (all if none is named)`,
      collectSettings,
    )
    .addOption(dryRunOption())
    .printsNames()
    .example(
      'broker set b2 --weight 2 --max-shards 300 --zone c --wait',
      'broker set b2 --unset weight,zone',
    );
  withWait(command, 'the broker is within its cap and the cluster is balanced');
  clusterCommand(command, environment, async (session, options: SetOptions, [id = '']) => {
    const { weight, maxShards, zone, label, unset } = options;
    const params = {
      id,
      ...(weight !== undefined && { weight }),
      ...(maxShards !== undefined && { maxShards: maxShards === false ? null : maxShards }),
      ...(zone !== undefined && { zone: zone === false ? null : zone }),
      ...(label && { labels: label }),
      ...(unset && { unset: unset === true ? OVERRIDABLE : unset }),
    };
    const callDryRun: DryRun = (how) => session.client.call('broker.set', { ...params, ...how });
    if (options.dryRun) return showDryRun(session, callDryRun, `would change ${id}`);
    await notePreview(session, callDryRun);
    session.done(`changed ${id}`, await session.client.call('broker.set', params), [id]);
    if (options.wait !== true) return;
    await waitUntilBalanced(
      session,
      id,
      (broker) => broker.copies <= (broker.maxShards ?? Infinity),
      'the change stays',
    );
  });
}

function collectSettings(text: string, before: Setting[] | true = []): Setting[] | true {
  const named = parseList(text).map((name) => {
    const setting = OVERRIDABLE.find((key) => key.toLowerCase() === name.toLowerCase().replace('-', ''));
    if (setting === undefined) throw new InvalidArgumentError(`It must be ${UNSET_NAMES}.`);
    return setting;
  });
  return before === true || [...new Set([...before, ...named])];
}
