import { Option } from 'commander';
import { viewCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import type { View } from '../../framework/output/output.ts';
import { addLayout } from './layout.ts';
import { isSmall, levelsText, rankedLevelsText } from './levels-text.ts';
import { loadText } from './load-text.ts';
import { withPause } from './paused.ts';
import { planText } from './plan-text.ts';
import { addPolicy } from './policy.ts';
import { addReplication } from './replication.ts';
import { readStanding } from './standing.ts';
import { addPause } from './stop.ts';
import { isForPeople, omitsZeros, omitZerosOption, type ZerosOptions } from './zeros.ts';

interface LevelsOptions extends ZerosOptions {
  readonly by?: 'count' | 'load';
}

export function definePlacement(noun: CliCommand, environment: CliEnvironment): void {
  viewCommand(
    noun
      .command('levels')
      .description('show leaderships or load per broker, for each resource and in total')
      .addOption(
        new Option(
          '--by <measure>',
          'count compares numbers of shards (default); load compares their traffic',
        ).choices(['count', 'load']),
      )
      .addOption(omitZerosOption())
      .example('placement levels --watch', 'placement levels --by load'),
    environment,
    async (session, options: LevelsOptions) => withPause(session.client, await readLevels(session, options)),
  );
  addReplication(noun, environment);
  viewCommand(
    noun
      .command('plan')
      .description('show every move to come, with its reason, and totals')
      .addOption(omitZerosOption())
      .example('placement plan -o wide'),
    environment,
    async (session, options: ZerosOptions) => {
      const plan = await session.client.call('placement.plan', {
        omitZeros: omitsZeros(session.format, options),
      });
      const ofServices = plan.onlyServices === true;
      return { data: plan, text: (wide) => planText(plan, wide, { ofServices }) };
    },
  );
  addLayout(noun, environment);
  addPause(noun, environment);
  addPolicy(noun, environment);
}

async function readLevels(session: Session, options: LevelsOptions): Promise<View> {
  const { client, format } = session;
  const data = await client.call('placement.levels', {
    ...(options.by === 'load' && { by: 'load' }),
    omitZeros: omitsZeros(format, options),
  });
  const { load } = data;
  if (load !== undefined) return { data, text: (wide) => loadText(load, wide) };
  const ofServices = data.onlyServices === true;
  if (isSmall(data) || !isForPeople(format)) return { data, text: () => levelsText(data, ofServices) };
  const standing = await readStanding(client, format === 'wide');
  return { data, text: (wide) => rankedLevelsText(data, standing, wide, ofServices) };
}
