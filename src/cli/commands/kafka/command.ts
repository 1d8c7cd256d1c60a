import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { defineLevels } from './levels.ts';
import { definePlan } from './plan.ts';
import { defineRun } from './run.ts';
import { assignTopic, type RackPolicy } from '../../../kafka/index.ts';
import { parsePositive } from '../../framework/arguments.ts';
import { outputOption } from '../../framework/output/output.ts';
import { print } from '../../framework/output/print.ts';
import {
  addBrokerOptions,
  addChangeOptions,
  logDirsOption,
  noteLines,
  readInputs,
  topicsOption,
  zonePolicyOption,
} from './inputs.ts';

/** Defines `kafka`, which plans from the output of Kafka's tools, and runs a plan through them (`docs/guides/kafka.md`). */
export function defineKafka(kafka: CliCommand, environment: CliEnvironment): void {
  defineLevels(kafka.command('levels'), environment);
  definePlan(kafka.command('plan'), environment);
  defineRun(kafka.command('run'), environment);
  defineAssign(kafka.command('assign'), environment);
}

interface AssignOptions {
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly zonePolicy: RackPolicy;
}

function defineAssign(command: CliCommand, environment: CliEnvironment): void {
  command
    .description('print the --replica-assignment of a new topic, level beside the topics that exist')
    .example('kafka assign --partitions 12 --replication-factor 3 --topics topics.txt --brokers brokers.txt')
    .requiredOption('--partitions <n>', 'the number of partitions', parsePositive)
    .requiredOption('--replication-factor <n>', 'the number of replicas of each', parsePositive)
    .addOption(topicsOption());
  addChangeOptions(addBrokerOptions(command))
    .addOption(logDirsOption())
    .addOption(zonePolicyOption())
    .addOption(outputOption())
    .action(async ({ partitions, replicationFactor, zonePolicy }: AssignOptions) => {
      const { listing, ...brokers } = await readInputs(command, environment);
      const topic = assignTopic(listing, { ...brokers, partitions, replicationFactor, zonePolicy });
      for (const line of noteLines(topic.notes)) environment.note(`${line}\n`);
      print(command, environment, { data: topic, text: () => topic.replicaAssignment });
    });
}
