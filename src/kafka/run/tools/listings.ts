import { readBrokerConfigs } from '../../input/broker-configs.ts';
import { readBrokers } from '../../input/brokers.ts';
import { readLogDirs } from '../../input/log-dirs.ts';
import { readTopics } from '../../input/topics.ts';
import { CallFailure, NO_TOPIC } from '../call-failure.ts';
import type { ClientOptions, Leniency, Survey } from '../client.ts';
import { doWithout, isOptional, LISTINGS, type ListingName } from '../listings.ts';
import { failureText, type ToolResult } from './failures.ts';
import { neededRights, type Call } from './rights.ts';
import { findTools } from './tools.ts';

const ARGUMENTS: Record<ListingName, readonly string[]> = {
  topics: ['--describe'],
  brokers: [],
  logDirs: ['--describe'],
  // `--all` also shows a cordon in a broker's own properties.
  configs: ['--describe', '--entity-type', 'brokers', '--all'],
};

/** Implements `KafkaClient.list`. */
export async function listWithTools(
  options: ClientOptions,
  wanted: readonly ListingName[],
  { mayHaveNoTopic = false, mayHaveFlaws = false }: Leniency,
): Promise<Survey> {
  const needed = wanted.filter((name) => !isOptional(name)).map((name) => LISTINGS[name].tool);
  const tools = findTools(options, needed);
  const texts = new Map<ListingName, string>();
  for (const name of wanted) {
    const call = { tool: LISTINGS[name].tool, args: ARGUMENTS[name] };
    const result = tools.has(call.tool) ? await tools.run(call.tool, call.args) : null;
    if (result?.isOk === true && name === 'topics' && mayHaveNoTopic && !result.stdout.includes('Topic:'))
      continue;
    if (result?.isOk === true && result.stdout.trim() !== '') {
      texts.set(name, result.stdout);
      continue;
    }
    // Most clusters have no cordon, so only a tool that fails is worth a note.
    if (result === null && name === 'configs') continue;
    doWithout(name, new CallFailure(call.tool, whyUnlisted(result, call, texts.size > 0)), options.note);
  }
  const survey: Survey = { texts };
  for (const [name, text] of texts) {
    const source = `the cluster's listing (${LISTINGS[name].tool})`;
    if (name === 'topics') survey.topics = readTopics(text, source, { mayBeMoving: true, mayHaveFlaws });
    if (name === 'brokers') survey.brokers = readBrokers(text, source);
    if (name === 'logDirs') survey.logDirs = readLogDirs(text, source);
    if (name === 'configs') survey.configs = readBrokerConfigs(text);
  }
  return survey;
}

/** Kafka leaves out what its user may not see, and reports no error. */
function whyUnlisted(result: ToolResult | null, call: Call, hasReached: boolean): string {
  if (result === null) return 'it is not among the tools';
  if (!result.isOk) return failureText(result, call, hasReached);
  return call.tool === LISTINGS.topics.tool ? NO_TOPIC : `it has listed nothing. ${neededRights(call)}`;
}
