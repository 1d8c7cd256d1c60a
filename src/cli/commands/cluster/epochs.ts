import { Argument } from 'commander';
import { EvenkeelError } from '../../../errors.ts';
import { counted } from '../../../platform/text/counted.ts';
import { parseCount } from '../../framework/arguments.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';

const NEEDS_64_BITS = 'Every store of yours that keeps epochs or generations needs 64 bits for them';
const MAX_INT32 = 2 ** 31 - 1;

export function addEpochs(cluster: CliCommand, environment: CliEnvironment): void {
  const action = new Argument(
    '[action]',
    'widen: let new epochs come from the clock, with 15 digits; raise: give every shard an epoch above --above',
  );
  clusterCommand(
    cluster
      .command('epochs')
      .description('show, widen or raise the epochs by which stores fence')
      .addArgument(action.choices(['widen', 'raise']))
      .option('--above <epoch>', 'for raise: the highest epoch in your stores', parseCount)
      .destructive()
      .example('cluster epochs', 'cluster epochs widen', 'cluster epochs raise --above 379000000000000'),
    environment,
    async (session, { above }: { above?: number }, [chosen]) => {
      if ((chosen === 'raise') !== (above !== undefined))
        throw new EvenkeelError('usage', 'raise and --above go together: cluster epochs raise --above EPOCH');
      if (above !== undefined) return raise(session, above);
      if (chosen === 'widen') return widen(session);
      const answer = await session.client.call('cluster.epochs');
      const text = `new epochs come from ${answer.source === 'clock' ? 'the clock' : 'a counter'}, and none is above ${answer.highest} so far`;
      session.show({ data: answer, text: () => text });
    },
  );
}

async function widen({ client, confirm, done }: Session): Promise<void> {
  const { source } = await client.call('cluster.epochs');
  if (source === 'counter')
    await confirm({ action: 'give new epochs 15 digits for good', cautions: [NEEDS_64_BITS] });
  done('new epochs come from the clock', await client.call('cluster.epochs.widen'));
}

async function raise({ client, confirm, done }: Session, above: number): Promise<void> {
  const { highest } = await client.call('cluster.epochs');
  const cautions = [
    'Each shard with a lower epoch pauses while its owner opens it again',
    ...(highest <= MAX_INT32 && above >= MAX_INT32 ? [NEEDS_64_BITS] : []),
  ];
  await confirm({ action: `raise all epochs above ${above} for good`, cautions });
  const answer = await client.call('cluster.epochs.raise', { above });
  done(`raised the epochs of ${counted(answer.shards, 'shard')} above ${above}`, answer);
}
