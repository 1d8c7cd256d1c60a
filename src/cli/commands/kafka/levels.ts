import { Option } from 'commander';
import { loadText } from '../../../../placement/layout/index.ts';
import {
  nameOf,
  reportOn,
  writePlan,
  type BrokerReport,
  type RackViolation,
  type Report,
  type TopicReport,
} from '../../../kafka/index.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { excerpt } from '../../framework/output/excerpt.ts';
import { outputOption, table, type Column } from '../../framework/output/output.ts';
import { print } from '../../framework/output/print.ts';
import { pairLines } from '../placement/pair-text.ts';
import {
  addBrokerOptions,
  addTopicOptions,
  loadOption,
  logDirsOption,
  minInSyncOption,
  noteLines,
  readInputs,
} from './inputs.ts';
import { rackLossLines, rackTradeLines } from './rack-text.ts';

/** The most broker columns and violation rows that are shown without `-o wide`. */
const MOST_SHOWN = { brokers: 12, violations: 10 };

export function defineLevels(command: CliCommand, environment: CliEnvironment): void {
  command
    .description('show leaders and copies for each topic and broker, the worst topic first')
    .example(
      'kafka levels --bootstrap-server kafka-1:9092',
      'kafka levels --topics topics.txt',
      'kafka levels --topics topics.txt --brokers brokers.txt -o wide',
    );
  addBrokerOptions(addTopicOptions(command))
    .addOption(logDirsOption())
    .addOption(loadOption())
    .addOption(minInSyncOption())
    .addOption(new Option('--out <dir>', "save the cluster's listings in this directory").conflicts('topics'))
    .addOption(outputOption('wide'))
    .action(async ({ out }: { out?: string }) => {
      const { listing, printed, ...options } = await readInputs(command, environment, {
        mayLackCordons: true,
      });
      if (out !== undefined) writePlan(out, printed);
      const report = reportOn(listing, options);
      const { whyNotLive: _text, ...data } = report;
      print(command, environment, {
        data: { ...data, topics: report.topics.map(topicData) },
        text: (wide) => reportText(report, wide),
      });
    });
}

function topicData(topic: TopicReport): object {
  return { ...topic, leaders: Object.fromEntries(topic.leaders), copies: Object.fromEntries(topic.copies) };
}

function reportText(report: Report, wide: boolean): string {
  const { topics, brokers, leaderSpread, copySpread, leaderSpreadAfterFailure, loadRatio } = report;
  const hasColumns = wide || brokers.length <= MOST_SHOWN.brokers;
  const isMoving = report.notes.some(({ code }) => code === 'in_flight');
  const worst = excerpt(topics, { noun: 'topic', wide });
  const mean = brokers.reduce((sum, { leaders }) => sum + leaders, 0) / brokers.length;
  const order = (a: BrokerReport, b: BrokerReport): number =>
    Math.abs(b.leaders - mean) - Math.abs(a.leaders - mean);
  const furthest = excerpt(brokers, { noun: 'broker', order, wide });
  return [
    ...(isMoving ? ['A reassignment is in flight. Copies and sizes are those at its end.'] : []),
    hasColumns
      ? 'preferred leaders/copies on each broker. A spread is the most minus the fewest.'
      : 'A spread is the most on one broker minus the fewest; -o wide shows each broker.',
    table(topicColumns(report, hasColumns), worst.rows),
    ...worst.rest,
    '',
    table(brokerColumns(report), furthest.rows),
    ...furthest.rest,
    '',
    ...rackLossLines(report).map((text) => `${text}\n`),
    `topics with uneven leaders: ${unevenText(report)}`,
    `spread of all leaders: ${leaderSpread}, and ${leaderSpreadAfterFailure} after the worst failure of a broker; of all copies: ${copySpread}`,
    ...pairLines(report.worstPair, 'partitions'),
    ...(loadRatio === undefined ? [] : [`highest load divided by the bound: ${loadRatio.toFixed(2)}`]),
    ...violationLines(report.rackViolations, wide),
    ...rackTradeLines(report),
    ...noteLines(report.notes),
  ].join('\n');
}

/**
 * Says which topics are unbalanced, by their preferred or their present leaders. It also catches small topics
 * that are unbalanced only in total.
 */
function unevenText({ topics, brokers }: Report): string {
  const uneven = topics.filter((topic) => Math.max(topic.leaderSpread, topic.leadingNowSpread ?? 0) > 1);
  const counts = brokers
    .filter(({ live }) => live)
    .map(({ id, leaders, leadingNow }) => ({ id, led: leadingNow ?? leaders }));
  const [most, ...others] = counts.sort((a, b) => b.led - a.led);
  const fewest = others.at(-1);
  if (uneven.length > 0 || most === undefined || fewest === undefined || most.led - fewest.led <= 1)
    return `${uneven.length} of ${topics.length}`;
  return `none by itself, but of all partitions broker ${most.id} leads ${most.led} and broker ${fewest.id} leads ${fewest.led}`;
}

function topicColumns({ topics, brokers }: Report, hasBrokers: boolean): Column<TopicReport>[] {
  const ofBroker = ({ id }: BrokerReport): Column<TopicReport> => ({
    name: String(id),
    cell: ({ leaders, copies }) => `${leaders.get(id) ?? 0}/${copies.get(id) ?? 0}`,
  });
  const differsNow = topics.some(
    (topic) => (topic.leadingNowSpread ?? topic.leaderSpread) !== topic.leaderSpread,
  );
  const now: Column<TopicReport> = { name: 'SPREAD NOW', cell: ({ leadingNowSpread }) => leadingNowSpread };
  return [
    { name: 'TOPIC', cell: ({ topic }) => topic },
    { name: 'PARTITIONS', cell: ({ partitions }) => partitions },
    { name: 'LEADER SPREAD', cell: ({ leaderSpread }) => leaderSpread },
    ...(differsNow ? [now] : []),
    { name: 'COPY SPREAD', cell: ({ copySpread }) => copySpread },
    ...(hasBrokers ? brokers.map(ofBroker) : []),
  ];
}

/** Returns the columns of the broker table, without those that no broker has a value for. */
function brokerColumns({ brokers, whyNotLive }: Report): Column<BrokerReport>[] {
  const rateText = (load: number | null = null): string | null => (load === null ? null : loadText(load));
  const columns: Column<BrokerReport>[] = [
    { name: 'BROKER', cell: ({ id }) => String(id) },
    { name: 'RACK', cell: ({ rack }) => rack },
    { name: 'PREFERRED LEADERS', cell: ({ leaders }) => leaders },
    { name: 'LEADS NOW', cell: ({ leadingNow }) => leadingNow },
    { name: 'COPIES', cell: ({ copies }) => copies },
    { name: 'SIZE', cell: ({ bytes }) => (bytes === null ? null : bytesText(bytes)) },
    { name: 'PREFERRED LOAD', cell: ({ load }) => rateText(load) },
    { name: 'LOAD NOW', cell: ({ loadNow }) => rateText(loadNow) },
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
