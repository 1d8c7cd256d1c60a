import { EvenkeelError } from '../../../errors.ts';
import type { NewTopic } from '../../assign.ts';
import { CallFailure } from '../call-failure.ts';
import { failureText } from './failures.ts';
import { MAX_LIST_CHARS, type Tools } from './tools.ts';
import { readLiveDescribe } from '../../input/describe.ts';

/** How often a new topic is polled for, since a broker may learn of a change a moment late. */
const MOST_POLLS = 3;

const patternOf = (name: string): string => name.replaceAll('.', '[.]');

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
      : ['--alter', '--topic', patternOf(name), '--partitions', String(replicas.length)];
  return [...action, '--replica-assignment', replicaAssignment];
}

/**
 * Runs `kafka-topics` to create or grow a topic.
 * @throws EvenkeelError `unavailable`
 */
export async function runTopicCommand(tools: Tools, args: readonly string[]): Promise<void> {
  const result = await tools.run('kafka-topics', args);
  if (!result.isOk || /^Error while executing/m.test(result.stdout))
    throw new CallFailure(
      `kafka-topics ${args[0]}`,
      failureText(result, { tool: 'kafka-topics', args }, true),
    );
}

/**
 * Checks that the topic exists, since an exit code does not prove that a command has had its effect.
 * @throws EvenkeelError `unavailable` unless Kafka lists the topic with that number of partitions
 */
export async function confirmTopic(tools: Tools, name: string, partitions: number): Promise<void> {
  for (let polls = 0; polls < MOST_POLLS; polls++) {
    const { stdout } = await tools.run('kafka-topics', ['--describe', '--topic', patternOf(name)]);
    const topics = stdout.includes('PartitionCount')
      ? readLiveDescribe(stdout, 'kafka-topics --describe')
      : [];
    if (topics.find((each) => each.name === name)?.partitions.length === partitions) return;
  }
  throw new EvenkeelError(
    'unavailable',
    `kafka-topics reports no error, but does not list ${name} with ${partitions} partitions. Describe the topic before you try again`,
  );
}
