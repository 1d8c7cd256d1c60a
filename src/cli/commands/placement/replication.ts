import type { AdminResult } from '../../../client/index.ts';
import { viewCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { excerpt, MOST_COLUMNS, MOST_ROWS } from '../../framework/output/excerpt.ts';
import { resourceText, table, type Column } from '../../framework/output/output.ts';
import { balanceLine, highestText } from './levels-text.ts';
import { isForPeople, omitsZeros, omitZerosOption, type ZerosOptions } from './zeros.ts';

type Replication = AdminResult<'placement.replication'>['items'][number];

/** Counts the shards that are not known to be served. A broker that has just gone silent is still their leader. */
const doubtful = ({ conditions, leaderless }: Replication): number =>
  conditions === undefined
    ? leaderless
    : Object.values(conditions).reduce((sum, n) => sum + n, -conditions.served);

const COLUMNS: readonly Column<Replication>[] = [
  { name: 'RESOURCE', cell: ({ resource }) => resourceText(resource) },
  { name: 'WANTED', cell: ({ copiesWanted }) => copiesWanted },
  { name: 'HELD', cell: ({ copiesHeld }) => copiesHeld },
  { name: 'IN SYNC', cell: ({ copiesInSync }) => copiesInSync },
  { name: 'LEADERLESS', cell: ({ leaderless }) => leaderless },
  { name: 'SHORT', cell: ({ short }) => short },
];

export function addReplication(noun: CliCommand, environment: CliEnvironment): void {
  viewCommand(
    noun
      .command('replication')
      .description('show wanted, present and in-sync copies, and leaderless shards')
      .addOption(omitZerosOption())
      .example('placement replication'),
    environment,
    async ({ client, format }, options: ZerosOptions) => {
      const first = await client.call('placement.replication', { omitZeros: omitsZeros(format, options) });
      // The table of a small cluster also names the brokers that lead none of a resource.
      const needsZeros = isForPeople(format) && first.items.length <= MOST_ROWS;
      const data = needsZeros ? await client.call('placement.replication') : first;
      return { data, text: (wide) => replicationText(data.items, wide) };
    },
  );
}

function replicationText(items: readonly Replication[], wide: boolean): string {
  const isSmall =
    items.length <= MOST_ROWS && items.every(({ leaders }) => Object.keys(leaders).length <= MOST_COLUMNS);
  const leadersColumn: Column<Replication> = {
    name: 'LEADERS',
    cell: ({ resource, leaders }) => (isSmall ? balanceLine(resource, leaders) : highestText(leaders, wide)),
  };
  const order = (a: Replication, b: Replication): number =>
    b.leaderless - a.leaderless || doubtful(b) - doubtful(a) || b.short - a.short;
  const { rows, rest } = excerpt(items, { noun: 'resource', order, wide });
  const troubled = items.filter((row) => row.leaderless + doubtful(row) + row.short > 0).length;
  const summary = `resources with shards that are short, or may not be served: ${troubled} of ${items.length}`;
  const doubts = items.some((row) => doubtful(row) > row.leaderless)
    ? [{ name: 'MAY BE UNSERVED', cell: doubtful }]
    : [];
  return [
    table([...COLUMNS, ...doubts, leadersColumn], rows),
    ...rest,
    ...(rest.length > 0 ? [summary] : []),
  ].join('\n');
}
