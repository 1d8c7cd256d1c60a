import { clusterCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { questionText } from '../../framework/confirm.ts';
import type { CliEnvironment } from '../../framework/environment.ts';

export function addDiscard(noun: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    noun
      .command('discard-unsaved <shard>')
      .description('give up the values of a shard that its worker cannot save, so that the shard can move')
      .destructive()
      .example('shard discard-unsaved carts/3 --dry-run', 'shard discard-unsaved carts/3')
      .option('--dry-run', 'only say what would be lost'),
    environment,
    async ({ client, confirm, done, show }, { dryRun }: { dryRun?: true }, [shard = '']) => {
      const preview = await client.call('shard.discardUnsaved', { shard, dryRun: true });
      const question = {
        action: `make ${preview.broker} give up the changes of each key of ${preview.shard} whose save fails`,
      };
      if (dryRun) return show({ data: preview, text: () => `this would ${questionText([question])}` });
      await confirm(question);
      const answer = await client.call('shard.discardUnsaved', { shard });
      done(
        `${answer.broker} is told to give up those keys of ${answer.shard}; its log will name them`,
        answer,
      );
    },
  );
}
