import { EvenkeelError } from '../../errors.ts';
import type { NewTopic } from '../assign.ts';
import { explained, ToolFailure } from './failures.ts';
import { MAX_LIST_CHARS, type Tools } from './tools.ts';

/**
 * Returns the arguments with which `kafka-topics` creates or grows a topic.
 * @param configs The settings of a new topic, as `key=value`.
 * @throws EvenkeelError `limit_exceeded` if no command line can take them
 */
export function topicArguments(
  name: string,
  { replicaAssignment, replicas, existing }: NewTopic,
  configs: readonly string[] = [],
): string[] {
  if (replicaAssignment.length > MAX_LIST_CHARS)
    throw new EvenkeelError(
      'limit_exceeded',
      `the assignment has ${replicaAssignment.length} characters, and a command line takes ${MAX_LIST_CHARS}. Let Kafka place the partitions, and balance them with evenkeel kafka plan`,
    );
  // `--alter` reads the name as a pattern, and ignores the entries of the partitions that exist.
  const action =
    existing === 0
      ? ['--create', '--topic', name, ...configs.flatMap((config) => ['--config', config])]
      : ['--alter', '--topic', name.replaceAll('.', '[.]'), '--partitions', String(replicas.length)];
  return [...action, '--replica-assignment', replicaAssignment];
}

/** @throws EvenkeelError `unavailable` */
export async function runTopicCommand(tools: Tools, args: readonly string[]): Promise<void> {
  const result = await tools.run('kafka-topics', args);
  if (!result.isOk || /^Error while executing/m.test(result.stdout))
    throw new ToolFailure(`kafka-topics ${args[0]}`, explained(result, true));
}
