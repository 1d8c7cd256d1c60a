import { Argument } from 'commander';
import type { AdminResult } from '../../../client/index.ts';
import { rangeText } from '../../../version.ts';
import { NARROW_EPOCHS } from '../../../views/epochs-text.ts';
import { clusterCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { table, type Column } from '../../framework/output/output.ts';

type Versions = AdminResult<'cluster.version'>;

const COLUMNS: readonly Column<Versions['members'][number]>[] = [
  { name: 'ID', cell: ({ id }) => id },
  { name: 'RELEASE', cell: ({ release }) => release },
  {
    name: 'SPEAKS',
    cell: ({ speaks }) => (speaks === null ? 'unknown' : rangeText(speaks)),
    tone: ({ speaks }) => (speaks === null ? 'bad' : null),
  },
];

const ACTIONS = ['hold', 'release', 'raise'] as const;

export function addVersion(cluster: CliCommand, environment: CliEnvironment): void {
  const action = new Argument(
    '[action]',
    'hold: keep the cluster version from rising by itself, so that nodes can go back; release: end that hold; raise: raise the cluster version now, for good',
  );
  clusterCommand(
    cluster
      .command('version')
      .description('show, hold or raise the version of the cluster')
      .addArgument(action.choices(ACTIONS))
      .destructive()
      .example('cluster version', 'cluster version hold', 'cluster version raise --yes'),
    environment,
    async ({ client, command, confirm, show, done }) => {
      const [chosen] = command.processedArgs as [(typeof ACTIONS)[number] | undefined];
      if (chosen === 'raise' || chosen === 'release') {
        const { version, possible } = await client.call('cluster.version');
        const action = `raise the cluster version to ${possible} for good, so that no node can go back to an older release`;
        if ((possible ?? version) > version) await confirm({ action });
      }
      if (chosen !== undefined) {
        const answer = await client.call(`cluster.version.${chosen}`);
        return done(headline(answer), answer);
      }
      // The read is local, so that the members can be shown without a quorum.
      const answer = await client.call('cluster.version', { consistency: 'local' });
      show({
        data: answer,
        text: (wide) =>
          [
            headline(answer),
            ...(answer.narrowEpochs ? [NARROW_EPOCHS] : []),
            '',
            table(COLUMNS, answer.members, wide),
          ].join('\n'),
      });
    },
  );
}

function headline({ version, held, possible, members }: Versions): string {
  const start = `cluster version ${version}`;
  if (held) return `${start}, on hold`;
  if (possible !== null && possible > version) return `${start}, about to rise to ${possible}`;
  if (!members.some(({ speaks }) => speaks !== null && speaks.max > version)) return start;
  const awaited = members.filter(({ speaks }) => speaks === null || speaks.max <= version);
  return `${start}, rises as soon as ${awaited.map(({ id }) => id).join(', ')} can follow`;
}
