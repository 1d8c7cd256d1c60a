import { Option } from 'commander';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import type { LeftOut, Levels, Spreads } from '../../../../placement/model/index.ts';
import type { AdminClient, AdminResult } from '../../../client/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import type { ReplicationRow } from '../../../views/index.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import {
  counted,
  pairsText,
  resourceText,
  table,
  type Column,
  type Format,
} from '../../framework/output/output.ts';
import { viewCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { addLayout } from './layout.ts';
import { loadText } from './load-text.ts';
import { pairLines } from './pair-text.ts';
import { planText } from './plan-text.ts';
import { addPolicy } from './policy.ts';
import { withPause } from './paused.ts';
import { addPause } from './stop.ts';
import { zoneLines } from './zone-text.ts';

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
      .example('placement levels --watch', 'placement levels --by load'),
    environment,
    async ({ client, format }, { by }: { by?: 'count' | 'load' }) => {
      const levels = await (by === 'load' ? readLoads(client, format) : client.call('placement.levels', {}));
      const text = (): string => (levels.load === undefined ? levelsText(levels) : loadText(levels.load));
      return withPause(client, { data: levels, text });
    },
  );
  addReplication(noun, environment);
  viewCommand(
    noun
      .command('plan')
      .description('show every move to come, with its reason, and totals')
      .example('placement plan -o wide'),
    environment,
    async ({ client, format }) => {
      const plan = await client.call('placement.plan', { omitZeros: isForPeople(format) });
      return { data: plan, text: (wide) => planText(plan, wide) };
    },
  );
  addLayout(noun, environment);
  addPause(noun, environment);
  addPolicy(noun, environment);
}

/** The texts of a plan and of loads show no counts by resource and broker, but JSON and YAML promise every count. */
function isForPeople(format: Format): boolean {
  return format === 'table' || format === 'wide';
}

async function readLoads(client: AdminClient, format: Format): Promise<AdminResult<'placement.levels'>> {
  try {
    if (isForPeople(format)) return await client.call('placement.levels', { by: 'load', omitZeros: true });
  } catch (error) {
    // A node of 0.10.0 refuses `omitZeros` for this method.
    if (!(error instanceof EvenkeelError) || error.code !== 'invalid_argument') throw error;
  }
  return client.call('placement.levels', { by: 'load' });
}

/** Returns `perf-quorum:b1=4,b2=4,b3=4`. */
export function balanceLine(key: string, counts: Readonly<Record<string, number>>): string {
  return `${resourceText(key)}:${pairsText(counts)}`;
}

/** Returns a line for each resource, and then the table. */
export function levelsText(levels: Levels): string {
  const lines = Object.entries(levels.leaders).map(([key, counts]) => balanceLine(key, counts));
  return [...lines, '', levelsTable(levels)].join('\n');
}

/** Returns a table of leaderships per broker, copies, bytes, and how far apart brokers are. */
export function levelsTable(levels: Levels): string {
  const { leaders, leadersTotal, copiesTotal, bytesTotal } = levels;
  const brokers = Object.keys(leadersTotal);
  type Row = readonly [string, Readonly<Record<string, number | string>>];
  const rows: Row[] = [
    ...Object.entries(leaders).map(([key, counts]): Row => [resourceText(key), counts]),
    ['total', leadersTotal],
    ['copies', copiesTotal],
  ];
  if (bytesTotal !== undefined)
    rows.push(['size', Object.fromEntries(brokers.map((id) => [id, bytesText(bytesTotal[id] ?? 0)]))]);
  const columns: Column<Row>[] = [
    { name: 'LEADERS', cell: ([name]) => name },
    ...brokers.map((id) => ({ name: id, cell: ([, counts]: Row) => counts[id] ?? 0 })),
  ];
  return [
    table(columns, rows),
    '',
    ...spreadLines(levels),
    ...pairLines(levels.worstPair, 'shards'),
    ...zoneLines(levels),
  ].join('\n');
}

/** The reasons for which a broker is left out of every spread. */
const ABSENT: ReadonlySet<string> = new Set(['down', 'left', 'drained']);

/** Returns the actual spreads, and then those without the brokers that should have no share. */
function spreadLines(levels: Levels): string[] {
  const { actual, leftOut } = levels;
  const resources = Object.keys(levels.leaders).length;
  const named = (rows: readonly LeftOut[]): string =>
    rows
      .map(
        ({ broker, reason, resources: count }) =>
          `${broker} (${reason}${count < resources ? `, ${counted(count, 'resource')}` : ''})`,
      )
      .join(', ');
  const absent = leftOut.filter(({ reason }) => ABSENT.has(reason));
  const limited = leftOut.filter(({ reason }) => !ABSENT.has(reason));
  const lines = [`leader spread: ${leaderSpreadText(actual)}`, `copy spread: ${copySpreadText(actual)}`];
  if (absent.length > 0) lines.push(`left out: ${named(absent)}`);
  if (limited.length === 0) return lines;
  lines.push(`counted, but not meant to have a share: ${named(limited)}`);
  const hasOthers = Object.keys(levels.leadersTotal).some(
    (id) => leftOut.reduce((sum, row) => sum + (row.broker === id ? row.resources : 0), 0) < resources,
  );
  if (hasOthers) lines.push(`among the brokers that should lead: ${leaderSpreadText(levels)}`);
  return lines;
}

function leaderSpreadText({ maxLeaderSpreadPerResource, leaderSpreadTotal }: Spreads): string {
  return `${maxLeaderSpreadPerResource} at most per resource, ${leaderSpreadTotal} in total`;
}

function copySpreadText({ maxCopySpreadPerResource, copySpreadTotal }: Spreads): string {
  return `${maxCopySpreadPerResource} at most per resource, ${copySpreadTotal} in total`;
}

type Replication = ReplicationRow & { readonly leaders: Readonly<Record<string, number>> };

const REPLICATION_COLUMNS: readonly Column<Replication>[] = [
  { name: 'RESOURCE', cell: ({ resource }) => resourceText(resource) },
  { name: 'WANTED', cell: ({ copiesWanted }) => copiesWanted },
  { name: 'HELD', cell: ({ copiesHeld }) => copiesHeld },
  { name: 'IN SYNC', cell: ({ copiesInSync }) => copiesInSync },
  { name: 'LEADERLESS', cell: ({ leaderless }) => leaderless },
  { name: 'SHORT', cell: ({ short }) => short },
  { name: 'LEADERS', cell: ({ resource, leaders }) => balanceLine(resource, leaders) },
];

function addReplication(noun: CliCommand, environment: CliEnvironment): void {
  viewCommand(
    noun
      .command('replication')
      .description('show wanted, present and in-sync copies, and leaderless shards')
      .example('placement replication'),
    environment,
    async ({ client }) => {
      const data = await client.call('placement.replication');
      return { data, text: (wide) => table(REPLICATION_COLUMNS, data.items, wide) };
    },
  );
}
