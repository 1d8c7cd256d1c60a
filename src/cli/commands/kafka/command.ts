import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { defineAssign } from './assign.ts';
import { defineLevels } from './levels.ts';
import { definePlan } from './plan.ts';

/** Defines `kafka`, which works on the output of Kafka's tools and connects to nothing (`docs/guides/kafka.md`). */
export function defineKafka(kafka: CliCommand, environment: CliEnvironment): void {
  defineLevels(kafka.command('levels'), environment);
  definePlan(kafka.command('plan'), environment);
  defineAssign(kafka.command('assign'), environment);
}
