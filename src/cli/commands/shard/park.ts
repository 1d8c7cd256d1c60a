import type { CliEnvironment } from '../../framework/environment.ts';
import { clusterCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';

export function addPark(noun: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    noun
      .command('park <shard>')
      .description("take a worker's shard from its owner, and give it to no other")
      .example('shard park carts/3 --reason INC-4711')
      .option('--reason <text>', 'why, for the other operators'),
    environment,
    async ({ client, done }, { reason }: { reason?: string }, [shard = '']) => {
      const answer = await client.call('shard.park', { shard, reason });
      done(
        `parked ${answer.shard}: nobody serves it until \`evenkeel shard resume ${answer.shard}\``,
        answer,
      );
    },
  );
  clusterCommand(
    noun
      .command('resume <shard>')
      .description('let a parked shard have an owner again')
      .example('shard resume carts/3'),
    environment,
    async ({ client, done }, _options, [shard = '']) => {
      const answer = await client.call('shard.resume', { shard });
      done(answer.wasParked ? `resumed ${answer.shard}` : `${answer.shard} is not parked`, answer);
    },
  );
}
