import { fileURLToPath } from 'node:url';
import { InvalidArgumentError, Option } from 'commander';
import { policyFields } from '../../../../placement/model/index.ts';
import { ERRORS } from '../../../errors.ts';
import {
  DEFAULT_BYTES_PER_BROKER,
  DEFAULT_LOAD_TOLERANCE,
  DEFAULT_MOVES_PER_BROKER,
  DEFAULT_THROTTLE_BYTES,
  renderFiles,
  MOST_STEPS_WITH_FILES,
  ONLY,
  planReassignment,
  putsRequestOff,
  summarisePlan,
  writePlan,
  type PlanOptions,
} from '../../../kafka/index.ts';
import { parseAnySize, parseCount, parsePositive, parseSize } from '../../framework/arguments.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { outputOption, shellWord } from '../../framework/output/output.ts';
import { withProgress } from '../../framework/output/planning.ts';
import { print } from '../../framework/output/print.ts';
import { CliExit } from '../../framework/run.ts';
import {
  addBrokerOptions,
  addChangeOptions,
  addTopicOptions,
  loadOption,
  logDirsOption,
  minInSyncOption,
  parseCapacities,
  parseIds,
  parseItems,
  readInputs,
  zonePolicyOption,
} from './inputs.ts';
import { summaryText } from './summary-text.ts';
import type { ConnectionFlags } from './connection.ts';

/** The entry file of this program, which `run.sh` starts. */
const MAIN = fileURLToPath(new URL('../../../main.js', import.meta.url));

interface Options extends Omit<PlanOptions, 'racks'>, ConnectionFlags {
  readonly bootstrapServer?: string;
  readonly out?: string;
  readonly throttle?: number;
  readonly batchFiles?: boolean;
}

export function definePlan(command: CliCommand, environment: CliEnvironment): void {
  command
    .description('plan a reassignment that balances every topic, and write its files')
    .example(
      'kafka plan --bootstrap-server kafka-1:9092 --remove 4 --out plan/',
      'kafka plan --topics topics.txt --brokers brokers.txt --remove 4 --out plan/',
      'kafka plan --topics topics.txt --racks 1=a,2=b,3=c --only leaders',
    );
  addChangeOptions(addBrokerOptions(addTopicOptions(command)))
    .option('--demote <id,…>', 'brokers that are to lead nothing; copies nothing', parseIds)
    .addOption(logDirsOption())
    .addOption(loadOption())
    .option(
      '--load-tolerance <percent>',
      `how far a broker's load may be above the bound (${DEFAULT_LOAD_TOLERANCE})`,
      percentUpTo(policyFields.loadTolerance.max),
    )
    .option(
      '--size-tolerance <percent>',
      'exchange replicas until no broker is more than this above its share of bytes; needs --log-dirs',
      percentUpTo(policyFields.sizeTolerance.max),
    )
    .option(
      '--copy-budget <n>',
      'the most copies; drains and repairs count, but are never left out',
      parseCount,
    )
    .option('--copy-budget-bytes <size>', 'the same in bytes; needs --log-dirs', parseAnySize)
    .option(
      '--capacity <[id=]size,…>',
      'the most that a broker may hold, as in 2TB,4=1TB, in place of the free space that Kafka reports; needs --log-dirs',
      parseCapacities,
    )
    .option('--include <topic,…>', 'change only these topics; * stands for any text', parseItems)
    .option('--exclude <topic,…>', 'do not change these topics', parseItems)
    .option('--replication-factor <n>', 'give each partition this number of replicas', parsePositive)
    .addOption(
      new Option(
        '--only <what>',
        'leaders: copy nothing; remove: copy only what the removed brokers have',
      ).choices(ONLY),
    )
    .addOption(zonePolicyOption())
    .addOption(minInSyncOption())
    .option('--reorder-followers', 'order the followers of partitions that would not change otherwise, too')
    .option(
      '--max-moves-per-broker <n>',
      `the most partitions that a broker sends, receives or drops in one batch (${DEFAULT_MOVES_PER_BROKER})`,
      parsePositive,
    )
    .option(
      '--max-bytes-per-broker <size>',
      `the most that a broker sends and receives in one batch, with --log-dirs (${DEFAULT_BYTES_PER_BROKER / 1e9}GB)`,
      parseAnySize,
    )
    .option(
      '--throttle <size>',
      `what a broker may spend on copies in a second (${DEFAULT_THROTTLE_BYTES / 1e6}MB)`,
      parseSize,
    )
    .option('--out <dir>', 'write the reassignment files and their scripts to this directory')
    .option(
      '--batch-files',
      `write files for each batch even if the plan has more than ${MOST_STEPS_WITH_FILES} steps`,
    )
    .addOption(outputOption('wide'))
    .action(async ({ out, throttle, batchFiles, ...options }: Options) => {
      const { listing, printed, ...inputs } = await readInputs(command, environment, {
        mayHaveFlaws: true,
      });
      if (options.loadTolerance !== undefined && inputs.loads === undefined)
        command.error('error: --load-tolerance needs --load');
      if (options.maxBytesPerBroker !== undefined && inputs.sizes === undefined)
        command.error('error: --max-bytes-per-broker needs --log-dirs');
      const plan = withProgress(environment, () => planReassignment(listing, { ...options, ...inputs }));
      const summary = summarisePlan(plan);
      if (plan.notes.some(({ code }) => code === 'repairs_only'))
        environment.note(
          'warning: this plan only repairs, and its first note says why the rest is refused\n',
        );
      const files =
        out === undefined
          ? new Map<string, string>()
          : new Map([
              ...printed,
              ...renderFiles(plan, {
                throttleBytes: throttle,
                batchFiles,
                launcher: [process.execPath, MAIN],
              }),
            ]);
      if (out !== undefined) writePlan(out, files);
      print(command, environment, {
        data: { ...summary, files: [...files.keys()].sort() },
        text: (wide) => summaryText(summary, { wide, out, connection: connectionText(options) }),
      });
      // A script must not go on to retire a broker that still serves, or count on another factor.
      if (putsRequestOff(plan, { ...options, ...inputs })) throw new CliExit(ERRORS.refused.exit);
    });
}

/** Returns the options with which the run reaches the cluster that the plan was read from. */
function connectionText({ bootstrapServer, via, kafkaBin, commandConfig }: Options): string | undefined {
  const flags = {
    '--bootstrap-server': bootstrapServer,
    '--via': via,
    '--kafka-bin': kafkaBin,
    '--command-config': commandConfig,
  };
  const words = Object.entries(flags).flatMap(([flag, value]) =>
    value === undefined ? [] : [flag, shellWord(value)],
  );
  return bootstrapServer === undefined ? undefined : words.join(' ');
}

function percentUpTo(max: number): (text: string) => number {
  return (text) => {
    const [, digits] = /^(\d+) ?%?$/.exec(text) ?? [];
    if (Number(digits) <= max) return Number(digits);
    throw new InvalidArgumentError(`It must be a whole number of percent, from 0 to ${max}.`);
  };
}
