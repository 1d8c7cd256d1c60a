import {
  brokersOf,
  levelsOf,
  nameOf,
  type BrokerLevels,
  type Levels,
  type RackViolation,
  type TopicLevels,
} from '../../../kafka/index.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { outputOption, table, type Column } from '../../framework/output/output.ts';
import { print } from '../../framework/output/print.ts';
import { addBrokerOptions, logDirsOption, noteLines, readInputs, topicsOption } from './inputs.ts';

/** More brokers get their columns, and more violations their rows, only with `-o wide`. */
const MOST_SHOWN = { brokers: 12, violations: 10 };

export function defineLevels(command: CliCommand, environment: CliEnvironment): void {
  command
    .description('show leaders and copies for each topic and broker, the worst topic first')
    .example(
      'kafka levels --topics topics.txt',
      'kafka levels --topics topics.txt --brokers brokers.txt -o wide',
    )
    .addOption(topicsOption().makeOptionMandatory());
  addBrokerOptions(command)
    .addOption(logDirsOption())
    .addOption(outputOption('wide'))
    .action(async () => {
      const { listing, sizes, ...options } = await readInputs(command, environment);
      const brokers = brokersOf(listing, options);
      const partitions = listing.topics.flatMap((topic) => topic.partitions);
      const levels = levelsOf(partitions, brokers, { sizes });
      const notes = [...listing.notes, ...brokers.notes];
      print(command, environment, {
        data: { ...levels, topics: levels.topics.map(topicData), notes },
        text: (wide) => [levelsText(levels, brokers.whyNotLive, wide), ...noteLines(notes)].join('\n'),
      });
    });
}

function topicData(topic: TopicLevels): object {
  return { ...topic, leaders: Object.fromEntries(topic.leaders), copies: Object.fromEntries(topic.copies) };
}

function levelsText(levels: Levels, whyNotLive: string, wide: boolean): string {
  const { topics, leaderSpread, copySpread, leaderSpreadAfterFailure } = levels;
  const uneven = topics.filter((topic) => topic.leaderSpread > 1).length;
  const hasColumns = wide || levels.brokers.length <= MOST_SHOWN.brokers;
  return [
    hasColumns
      ? 'preferred leaders/copies on each broker. A spread is the most minus the fewest.'
      : 'A spread is the most on one broker minus the fewest; -o wide shows each broker.',
    table(topicColumns(levels, hasColumns), topics),
    '',
    table(brokerColumns(levels.brokers, whyNotLive), levels.brokers),
    '',
    `topics with uneven leaders: ${uneven} of ${topics.length}`,
    `spread of all leaders: ${leaderSpread}, and ${leaderSpreadAfterFailure} after the worst failure of a broker; of all copies: ${copySpread}`,
    ...violationLines(levels.rackViolations, wide),
  ].join('\n');
}

function topicColumns({ brokers }: Levels, hasBrokers: boolean): Column<TopicLevels>[] {
  const ofBroker = ({ id }: BrokerLevels): Column<TopicLevels> => ({
    name: String(id),
    cell: ({ leaders, copies }) => `${leaders.get(id) ?? 0}/${copies.get(id) ?? 0}`,
  });
  return [
    { name: 'TOPIC', cell: ({ topic }) => topic },
    { name: 'PARTITIONS', cell: ({ partitions }) => partitions },
    { name: 'LEADER SPREAD', cell: ({ leaderSpread }) => leaderSpread },
    { name: 'COPY SPREAD', cell: ({ copySpread }) => copySpread },
    ...(hasBrokers ? brokers.map(ofBroker) : []),
  ];
}

/** A column that no broker has a value for is left out. */
function brokerColumns(brokers: readonly BrokerLevels[], whyNotLive: string): Column<BrokerLevels>[] {
  const columns: Column<BrokerLevels>[] = [
    { name: 'BROKER', cell: ({ id }) => String(id) },
    { name: 'RACK', cell: ({ rack }) => rack },
    { name: 'PREFERRED LEADERS', cell: ({ leaders }) => leaders },
    { name: 'LEADS NOW', cell: ({ leadingNow }) => leadingNow },
    { name: 'COPIES', cell: ({ copies }) => copies },
    { name: 'SIZE', cell: ({ bytes }) => (bytes === null ? null : bytesText(bytes)) },
    { name: 'STATE', cell: ({ live }) => (live ? null : whyNotLive) },
  ];
  return columns.filter((column) => brokers.some((row) => column.cell(row) !== null));
}

function violationLines(violations: readonly RackViolation[] | null, wide: boolean): string[] {
  if (violations === null)
    return ['rack violations: not checked, since no rack is known (--brokers, --racks)'];
  const shown = wide ? violations : violations.slice(0, MOST_SHOWN.violations);
  return [
    `rack violations: ${violations.length}`,
    ...shown.map(
      (row) =>
        `  ${nameOf(row)} (${row.replicas.join()}) is on ${row.racks} of ${row.possible} possible racks`,
    ),
    ...(shown.length < violations.length ? ['  -o wide shows the others'] : []),
  ];
}
