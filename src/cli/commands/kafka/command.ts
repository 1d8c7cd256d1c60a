import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { defineLevels } from './levels.ts';
import { definePlan } from './plan.ts';
import { defineRun } from './run.ts';
import { defineAssign } from './assign.ts';

/** Defines `kafka`, which plans reassignments for a Kafka cluster, and runs them (`docs/guides/kafka.md`). */
export function defineKafka(kafka: CliCommand, environment: CliEnvironment): void {
  defineLevels(kafka.command('levels'), environment);
  definePlan(kafka.command('plan'), environment);
  defineRun(kafka.command('run'), environment);
  defineAssign(kafka.command('assign'), environment);
}
