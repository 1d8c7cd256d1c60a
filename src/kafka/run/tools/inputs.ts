import { explained, ToolFailure } from './failures.ts';
import { findTools, type Tool, type ToolOptions } from './tools.ts';

/** The inputs of a plan that Kafka's tools print, and the files in which they are saved. */
export const TOOL_INPUTS = {
  topics: { tool: 'kafka-topics', args: ['--describe'], file: 'kafka-topics.txt' },
  brokers: { tool: 'kafka-broker-api-versions', args: [], file: 'kafka-brokers.txt' },
  logDirs: { tool: 'kafka-log-dirs', args: ['--describe'], file: 'kafka-log-dirs.txt' },
  // `--all` also shows a cordon in a broker's own properties. The output has all its settings, so it is not saved.
  configs: { tool: 'kafka-configs', args: ['--describe', '--entity-type', 'brokers', '--all'], file: null },
} as const satisfies Record<string, { tool: Tool; args: readonly string[]; file: string | null }>;

/** What a plan lacks without each input that is optional. */
const WITHOUT: Partial<Record<ToolInput, string>> = {
  logDirs: 'the sizes of partitions and the state of disks are unknown',
  configs: 'cordons are unknown: name any cordoned broker with --cordoned',
};

export type ToolInput = keyof typeof TOOL_INPUTS;

/**
 * Asks a cluster for some inputs of a plan. A note says if an optional one is left out.
 * @throws EvenkeelError `not_found` if a tool is missing, or `unavailable` if it fails
 */
export async function askCluster(
  wanted: readonly ToolInput[],
  options: ToolOptions & { readonly mayHaveNoTopic?: boolean },
): Promise<Map<ToolInput, string>> {
  const needed = wanted
    .filter((input) => WITHOUT[input] === undefined)
    .map((input) => TOOL_INPUTS[input].tool);
  const tools = findTools(options, needed);
  const texts = new Map<ToolInput, string>();
  for (const input of wanted) {
    const { tool, args } = TOOL_INPUTS[input];
    const result = tools.has(tool) ? await tools.run(tool, args) : null;
    if (
      result?.isOk === true &&
      input === 'topics' &&
      options.mayHaveNoTopic === true &&
      !result.stdout.includes('Topic:')
    )
      continue;
    if (result?.isOk === true && result.stdout.trim() !== '') {
      texts.set(input, result.stdout);
      continue;
    }
    const reason =
      result === null
        ? 'it is not among the tools'
        : result.isOk
          ? 'it has listed nothing'
          : explained(result, { tool, args }, texts.size > 0);
    // Most clusters have no cordon, so only a tool that fails is worth a note.
    if (result === null && input === 'configs') continue;
    const failure = new ToolFailure(tool, reason);
    if (WITHOUT[input] === undefined) throw failure;
    options.note(`${failure.message}. So ${WITHOUT[input]}`);
  }
  return texts;
}
