import { causeText } from '../../../views/condition-text.ts';
import { parseCount, resourceArgument } from '../../framework/arguments.ts';
import { clusterCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { pairsText, table, type Column } from '../../framework/output/output.ts';
import type { AdminClient, AdminParams, AdminResult } from '../../../client/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { readOwner } from '../../framework/without-quorum.ts';

const columnsOf = (isService: boolean): Column<AdminResult<'resolve'>>[] => [
  { name: 'SHARD', cell: ({ shard }) => shard },
  { name: isService ? 'OWNER' : 'LEADER', cell: ({ leader }) => leader },
  { name: 'EPOCH', cell: ({ epoch }) => epoch },
  { name: 'ADDRESSES', cell: ({ addresses }) => pairsText(addresses) },
];

export function defineResolve(noun: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    noun
      .argument('<resource>', 'such as orders or cache:kv')
      .argument('[key]', 'any text')
      .option('--shard <n>', 'the number of a shard, in place of a key', parseCount)
      .example('resolve orders customer-42', 'resolve cache:kv --shard 0'),
    environment,
    async (session, { shard }: { shard?: number }, [resource = '', key]) => {
      const { client, show } = session;
      if ((key === undefined) === (shard === undefined))
        throw new EvenkeelError('usage', 'give either a key or --shard');
      const answer = await resolve(client, { ...resourceArgument(resource, undefined), key, shard });
      const { condition } = answer;
      if (condition?.condition === 'unknown')
        environment.note(`warning: ${answer.leader} is the best guess: ${causeText(condition)}\n`);
      const columns = columnsOf(answer.onlyServices === true);
      show({ data: answer, text: (wide) => table(columns, [answer], wide) });
    },
  );
}

export function resolve(
  client: AdminClient,
  params: AdminParams<'resolve'>,
): Promise<AdminResult<'resolve'>> {
  return readOwner(client, params, (consistency) => client.call('resolve', { ...params, ...consistency }));
}
